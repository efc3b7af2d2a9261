namespace Coordination.Server.Diagnostics;

/// <summary>Statistics of the recovery at startup.</summary>
/// <param name="Replay">The time to replay the log after the snapshot.</param>
/// <param name="DigestMismatches">The number of transactions whose recorded digest did not match the tree.</param>
internal readonly record struct RecoveryStatistics(TimeSpan SnapshotLoad, TimeSpan Replay, int Transactions, int DigestMismatches);
