using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Detects an old snapshot that was renamed to a newer zxid, if the file has no digest to check. Suppose that the log creates a persistent
/// znode at or before the zxid in the file name, and never deletes it. A correctly named snapshot contains that znode, so the highest zxid
/// in the snapshot cannot be lower than the zxid of that create.
/// </summary>
internal sealed class SnapshotName
{
    private readonly long _named;
    private Zxid _created;
    private string? _path;

    private SnapshotName(long named) => _named = named;

    /// <summary>Refuses a snapshot that is older than its name says.</summary>
    /// <param name="found">The files on disk.</param>
    /// <param name="newest">The highest zxid in any znode of the snapshot.</param>
    /// <exception cref="DataDirectoryException">The snapshot lacks a znode that the log created.</exception>
    public static void Require(StorageRecovery found, Zxid newest)
    {
        if (found.Snapshot is not { } file || file.Last <= newest)
            return;

        SnapshotName name = new(file.Last.Value);
        try
        {
            found.ReadEarlier((_, entry) => name.Follow(TransactionCodec.Read(entry)));
        }
        catch (Exception e) when (e is CorruptLogException or JuteFormatException)
        {
            // Ignore the damage, because recovery does not need the log before the snapshot.
            return;
        }

        if (name._path is null || name._created <= newest)
            return;

        // Also replay the later log to find deletions: a fuzzy Apache snapshot can lack a znode that was deleted after its named zxid.
        found.Replay((_, entry) => name.Follow(TransactionCodec.Read(entry)));
        if (name._path is not null)
        {
            throw new DataDirectoryException(
                $"'{file.Path}' is named as the snapshot of transaction {file.Last}, but it contains nothing newer than {newest}, and "
                + $"the log creates a znode at {name._created}. It is an older snapshot that was renamed. Restore its original name so "
                + "that the logs are replayed from there, or restore the correct snapshot from a backup. " + RepairAdvice.StandaloneOnly);
        }
    }

    private void Follow(in Transaction transaction) => Follow(transaction.Header.Zxid, transaction.Record);

    private void Follow(Zxid zxid, TransactionRecord record)
    {
        switch (record)
        {
            case CreateTransaction { Type: OpCode.Create or OpCode.Create2, Ephemeral: false } create when zxid.Value <= _named:
                _created = zxid;
                _path = create.Path;
                break;
            case DeleteTransaction delete when delete.Path == _path:
                _path = null;
                break;
            case MultiTransaction { Failed: false } multi:
                foreach (TransactionRecord part in multi.Records)
                    Follow(zxid, part);
                break;
        }
    }
}
