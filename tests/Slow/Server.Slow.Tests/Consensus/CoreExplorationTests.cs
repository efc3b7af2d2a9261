using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;
using Coordination.Testing;

namespace Coordination.Server.Tests.Consensus;

/// <summary>
/// Explores the states of three servers exhaustively: discovery, synchronization, broadcast, power loss between any two disk operations,
/// restarts and a leader change. Unlike random runs, this covers rare interleavings as well as common ones.
/// </summary>
public sealed class CoreExplorationTests
{
    private const int Any = 99;

    private static readonly int Limit = TestScale.Of("COORDINATION_EXPLORED_STATES", 8_000, 8_000, 150_000);

    /// <summary>
    /// Explores all interleavings up to a limit on the number of states. By default, the leader processes the messages of one server after
    /// another. Cases that allow few deviations from that order reach deeper states.
    /// </summary>
    /// <param name="crashes">The number of power losses.</param>
    /// <param name="detours">How many times a schedule may deviate from the default order.</param>
    /// <param name="history">The size of the in-memory history. Older entries come from log files or a snapshot.</param>
    /// <param name="all">
    /// An upper bound on the number of states, if known. If the limit is this high, the exploration must complete.
    /// </param>
    [Theory]
    [InlineData(1, 1, Any, 10_000, int.MaxValue)]
    [InlineData(2, 2, Any, 10_000, int.MaxValue)]
    [InlineData(2, 1, 0, 10_000, int.MaxValue)]
    [InlineData(2, 1, 1, 10_000, int.MaxValue)]
    [InlineData(1, 1, 1, 1, 60_000)]
    [InlineData(1, 2, 0, 10_000, int.MaxValue)]
    public void Replication_violates_no_invariant_in_any_explored_order_of_events_around_a_leader_change(int proposals, int crashes, int detours, int history, int all)
    {
        Exploration exploration = new(
            () => new ExploredCore(new ExplorationLimits(proposals, crashes, Elections: 1), options => options with { MaxHistoryBytes = history }), detours);
        exploration.Run(Limit);
        TestReport.Line($"three servers, {proposals} proposals, {crashes} crashes, {detours} detours: {exploration}");

        // The model checks its invariants at every step. These assertions only check that the exploration went deep enough.
        Assert.Contains("NewLeader", exploration.Probes);
        Assert.InRange(exploration.Depth, 9, int.MaxValue);
        Assert.True(exploration.IsComplete || Limit < all, $"{exploration}");
    }
}
