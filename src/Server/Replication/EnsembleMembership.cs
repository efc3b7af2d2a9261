using Coordination.Server.Consensus;

namespace Coordination.Server.Replication;

/// <summary>The settings and recovered state of an ensemble member.</summary>
/// <param name="Start">The recovered consensus state. Its history ends at the same zxid as the recovered tree.</param>
internal sealed record EnsembleMembership(ZabOptions Options, ZabStart Start);
