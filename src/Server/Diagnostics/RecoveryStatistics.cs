namespace Coordination.Server.Diagnostics;

/// <summary>What recovery did at startup.</summary>
/// <param name="Replay">The time to replay the log after it.</param>
/// <param name="Transactions">The number of replayed transactions.</param>
/// <param name="DigestMismatches">Transactions whose recorded digest did not match the tree.</param>
internal readonly record struct RecoveryStatistics(TimeSpan SnapshotLoad, TimeSpan Replay, int Transactions, int DigestMismatches);
