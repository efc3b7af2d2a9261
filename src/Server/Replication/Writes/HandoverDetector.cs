using Coordination.Server.Operations;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>Recognizes a client that queues for a lock just as the lock passes to an earlier waiter. Times are monotonic milliseconds.</summary>
internal sealed class HandoverDetector
{
    // The time of a turn is taken before its fsync, so this includes one.
    private const int MaxAge = 4;

    private string? _deleted;
    private long _deletedAt;

    public void Committed(TransactionRecord record, long now)
    {
        if (record is DeleteTransaction delete)
            (_deleted, _deletedAt) = (delete.Path, now);
    }

    /// <summary>Whether a proposal is the first since a delete, and creates an ephemeral znode beside the siblings that the delete left.</summary>
    public bool JoinsQueue(TransactionRecord record, DataTree tree, long now)
    {
        string? deleted = _deleted;
        _deleted = null;
        return deleted is not null && now - _deletedAt <= MaxAge && record is CreateTransaction { Ephemeral: true } create
            && ParentOf(create.Path).SequenceEqual(ParentOf(deleted)) && tree.Find(ParentOf(deleted)) is { ChildCount: > 0 };
    }

    private static ReadOnlySpan<char> ParentOf(string path) => path.AsSpan(0, path.LastIndexOf('/'));
}
