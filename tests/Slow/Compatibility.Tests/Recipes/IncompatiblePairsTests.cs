using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

public sealed class IncompatiblePairsTests
{
    [Fact]
    public async Task Each_incompatible_pair_of_recipes_fails_as_documented()
    {
        await using MixedRecipeFixture fixture = await MixedRecipeFixture.SetAsync(apache: false, Peer.Curator, Peer.Kazoo);
        List<string> others = [];
        int number = 0;
        foreach ((string pair, Func<MixedRecipeFixture, string, Task> mistake) in IncompatiblePairs.All)
        {
            try
            {
                await mistake(fixture, $"/pair{number++}");
            }
            catch (Exception e)
            {
                others.Add($"{pair}: {e.Message}");
            }
        }

        Assert.True(others.Count == 0, string.Join('\n', others));
    }
}
