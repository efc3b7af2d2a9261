using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Curator's <c>LeaderLatch</c> stops watching the participant before it when that znode is written.</summary>
public sealed class CuratorHandoverTests() : RecipeContract(new EmbeddedFixture())
{
    private readonly ZnodePath _path = $"/{Guid.NewGuid():N}";
    private readonly FakeLogger _log = new();

    [Fact]
    public async Task A_leader_ends_its_own_term_without_a_write()
    {
        await using LeaderLatch latch = NewLatch(_one);
        await using LeaderTerm term = await latch.WaitForLeadershipAsync();
        await JoinAsCuratorAsync("latch-");

        Assert.True(await latch.RequestHandoverAsync());

        Assert.Equal(0, (await _one.ExistsAsync(term.HolderPath!.Value))?.Version);
        Assert.True(term.EndRequestedToken.IsCancellationRequested);
        Assert.True(await term.ConfirmAsync());
        Assert.Empty(_log.Collector.Problems());
    }

    [Theory]
    [InlineData(ElectionLayout.Latch, true, true)]
    [InlineData(ElectionLayout.Latch, false, false)]
    [InlineData(ElectionLayout.Selector, true, false)]
    public async Task A_former_leader_reaches_the_current_one_and_warns_only_if_a_Curator_latch_may_be_next(
        ElectionLayout layout, bool isCuratorNext, bool warns)
    {
        await using LeaderLatch caller = NewLatch(_one, layout);
        await (await caller.WaitForLeadershipAsync()).DisposeAsync();
        await using LeaderLatch leader = NewLatch(_two, layout);
        await using LeaderTerm term = await leader.WaitForLeadershipAsync();
        string baseName = layout == ElectionLayout.Latch ? "latch-" : "lock-";
        if (!isCuratorNext)
            await _one.CreateAsync(_path / baseName, options: new() { Kind = CreateKind.EphemeralSequential, SurviveLostReply = true });
        Znode curator = await JoinAsCuratorAsync(baseName);

        Assert.True(await caller.RequestHandoverAsync());

        await RecipeFixture.UntilCancelledAsync(term.EndRequestedToken);
        Assert.Equal(warns ? 1 : 0, _log.Collector.Problems().Length);
        Assert.All(_log.Collector.Problems(), warning => Assert.Contains(curator.Path.Value, warning, StringComparison.Ordinal));
    }

    private LeaderLatch NewLatch(ICoordinationClient client, ElectionLayout layout = ElectionLayout.Latch) =>
        new(new(client, _log, RecipeMetrics.Shared, TimeProvider.System), _path, new LeaderLatchOptions { Layout = layout });

    private ValueTask<Znode> JoinAsCuratorAsync(string baseName) =>
        _two.CreateAsync(_path / $"_c_{Guid.NewGuid()}-{baseName}", options: new() { Kind = CreateKind.EphemeralSequential });
}
