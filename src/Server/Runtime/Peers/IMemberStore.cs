using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// A member's storage, apart from log appends. Unless stated otherwise, the methods run on the log thread, in the order in which the
/// consensus protocol requested them. Their changes are durable when they return, and an exception stops the server.
/// </summary>
internal interface IMemberStore
{
    /// <summary>Writes and fsyncs the accepted epoch and the current epoch.</summary>
    void SaveEpochs(int accepted, int current);

    /// <summary>Truncates the log after an entry and deletes all later snapshots.</summary>
    /// <param name="last">The last entry to keep.</param>
    /// <param name="mustRebuild">Whether the tree contains later transactions and must be rebuilt from the remaining files.</param>
    /// <param name="rebuilt">The rebuilt state, or null.</param>
    /// <returns>False, with nothing changed, if the entry does not exist or the tree cannot be rebuilt.</returns>
    bool TryTruncate(Zxid last, bool mustRebuild, out RecoveredState? rebuilt);

    /// <summary>
    /// Writes a state received from the leader as a snapshot and, once that is durable, removes all other snapshots and logs.
    /// </summary>
    /// <param name="state">The leader's snapshot, with the transactions that followed it already applied.</param>
    /// <returns>The quarantine folder to which unusable files were moved, or null.</returns>
    string? Install(RecoveredState state);

    void MarkUnusable(string reason);

    /// <summary>Schedules a write of the file that records the last committed zxid. Runs on the event loop and does not wait.</summary>
    void Record(in CommitRecord record);

    /// <summary>
    /// Finds where a learner's catch-up from the log can start: the last entry at or before <paramref name="after"/> from which the log has
    /// no gap up to <paramref name="upTo"/>. Safe to call from any thread.
    /// </summary>
    /// <returns>Null if there is no such entry, or if sending a snapshot would take fewer bytes.</returns>
    Zxid? Locate(Zxid after, Zxid upTo);

    /// <summary>Visits the log entries after <paramref name="after"/>, through <paramref name="upTo"/>. Any thread may call it.</summary>
    void ReadHistory(Zxid after, Zxid upTo, HistoryVisitor visit);
}

/// <summary>Receives a serialized log entry, which is valid only during the call. Returns false to stop reading.</summary>
internal delegate bool HistoryVisitor(Zxid zxid, ReadOnlySpan<byte> entry);
