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
    [InlineData(true, ElectionLayout.Latch)]
    [InlineData(false, ElectionLayout.Latch)]
    [InlineData(true, ElectionLayout.Selector)]
    public async Task A_request_is_refused_without_a_write_while_a_Curator_latch_waits(bool isCuratorNext, ElectionLayout layout)
    {
        await using LeaderLatch caller = NewLatch(_one, layout), leader = NewLatch(_two);
        await using LeaderTerm term = await leader.WaitForLeadershipAsync();
        if (!isCuratorNext)
            await JoinAsync("latch-");
        Znode curator = await JoinAsCuratorAsync("latch-");

        var refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => caller.RequestHandoverAsync().AsTask());

        Assert.Contains(curator.Path.Name, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(0, (await _one.ExistsAsync(term.HolderPath!.Value))?.Version);
    }

    [Theory]
    [InlineData(ElectionLayout.Latch)]
    [InlineData(ElectionLayout.Selector)]
    public async Task A_former_leader_reaches_the_current_one_if_no_Curator_latch_waits(ElectionLayout layout)
    {
        await using LeaderLatch caller = NewLatch(_one, layout);
        await (await caller.WaitForLeadershipAsync()).DisposeAsync();
        await using LeaderLatch leader = NewLatch(_two, layout);
        await using LeaderTerm term = await leader.WaitForLeadershipAsync();
        await (layout == ElectionLayout.Latch ? JoinAsync("latch-") : JoinAsCuratorAsync("lock-"));

        Assert.True(await caller.RequestHandoverAsync());

        await RecipeFixture.UntilCancelledAsync(term.EndRequestedToken);
        Assert.Empty(_log.Collector.Problems());
    }

    private ValueTask<Znode> JoinAsync(string baseName) =>
        _one.CreateAsync(_path / baseName, options: new() { Kind = CreateKind.EphemeralSequential, SurviveLostReply = true });

    private LeaderLatch NewLatch(ICoordinationClient client, ElectionLayout layout = ElectionLayout.Latch) =>
        new(new(client, _log, RecipeMetrics.Shared, TimeProvider.System), _path, new LeaderLatchOptions { Layout = layout });

    private ValueTask<Znode> JoinAsCuratorAsync(string baseName) =>
        _two.CreateAsync(_path / $"_c_{Guid.NewGuid()}-{baseName}", options: new() { Kind = CreateKind.EphemeralSequential });
}
