using Coordination.Server.Consensus;

namespace Coordination.Server.Replication;

/// <summary>What a replica needs to run as an ensemble member.</summary>
/// <param name="Start">The recovered consensus state. Its history ends at the same zxid as the recovered tree.</param>
internal sealed record EnsembleMembership(ZabOptions Options, ZabStart Start)
{
    /// <summary>
    /// How long clients stay connected without a leader, which is longer than a failover. The total must not exceed <c>syncLimit</c>
    /// ticks, and a leader needs one tick to notice that it has lost its quorum.
    /// </summary>
    public long HoldMilliseconds => Math.Max(Options.Tick, Options.SyncMilliseconds - Options.Tick);
}
