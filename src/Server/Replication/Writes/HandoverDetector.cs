using Coordination.Server.Operations;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>
/// Recognizes a client that starts waiting for a lock just as the lock passes from its holder to another waiter. The log briefly delays
/// that client's create, so that it can share an fsync with the next release. Times are monotonic milliseconds.
/// </summary>
internal sealed class HandoverDetector
{
    // The most milliseconds from the delete to the create. It allows for one fsync, as the delete is timestamped before its fsync.
    private const int MaxAge = 4;

    private string? _deleted;
    private long _deletedAt;

    public void Committed(TransactionRecord record, long now)
    {
        if (record is DeleteTransaction delete)
            (_deleted, _deletedAt) = (delete.Path, now);
    }

    /// <summary>Whether a proposal directly follows a delete and creates an ephemeral znode under the same non-empty parent.</summary>
    public bool JoinsQueue(TransactionRecord record, DataTree tree, long now)
    {
        string? deleted = _deleted;
        _deleted = null;
        return deleted is not null && now - _deletedAt <= MaxAge && record is CreateTransaction { Ephemeral: true } create
            && ParentOf(create.Path).SequenceEqual(ParentOf(deleted)) && tree.Find(ParentOf(deleted)) is { ChildCount: > 0 };
    }

    private static ReadOnlySpan<char> ParentOf(string path) => path.AsSpan(0, path.LastIndexOf('/'));
}
