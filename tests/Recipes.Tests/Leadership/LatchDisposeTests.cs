using System.Reactive.Linq;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Disposes a latch at the same time as it wins the election.</summary>
public sealed class LatchDisposeTests : IAsyncDisposable
{
    private const string Path = "/leaders/dispose";

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_latch_does_not_become_leader_after_dispose_returns()
    {
        FakeClient client = _fixture.NewClient();
        for (int round = 0; round < 300; round++)
        {
            ILeaderLatch latch = client.CreateLeaderLatch(Path, new() { ParticipantId = "ada" });
            Task<LeaderTerm> waiting = Task.Run(async () => await latch.WaitForLeadershipAsync(), TestContext.Current.CancellationToken);
            Thread.SpinWait(round * 20);
            Task[] disposing = [.. Enumerable.Range(0, 2).Select(_ => Task.Run(async () =>
            {
                await latch.DisposeAsync();
                Assert.NotEqual(LeadershipState.Leading, (await latch.Changes.FirstAsync()).State);
            }))];
            await Task.WhenAll(disposing).WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);

            try
            {
                LeaderTerm term = await waiting.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
                Assert.True(term.HandleLostToken.IsCancellationRequested);
                Assert.False(await term.ConfirmAsync(TestContext.Current.CancellationToken));
            }
            catch (ObjectDisposedException)
            {
                // The latch was disposed before it won.
            }
        }

        await RecipeFixture.UntilChildrenAsync(client, Path, 0);
        Assert.Equal(0, client.Holds);
    }
}
