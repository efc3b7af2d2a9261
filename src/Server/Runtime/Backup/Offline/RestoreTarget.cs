using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Backup;

/// <summary>
/// A locked data directory that receives a restored state. The restored snapshot has a higher zxid than any other file there, so a single
/// rename activates it. A crash at any moment leaves either the old data or the new.
/// </summary>
internal sealed class RestoreTarget : IDisposable
{
    // The "unfinished" prefix makes the next server startup delete the file if a crash leaves it behind.
    private static readonly string UnverifiedName = DataFileName.Unfinished("snapshot.restored");

    private readonly IDisk _disk;
    private readonly StorageOptions _storage;
    private readonly DataDirectory _directory;

    /// <summary>Creates and locks the directories.</summary>
    /// <exception cref="StorageException">A server is using them, or they cannot be written.</exception>
    public RestoreTarget(IDisk disk, StorageOptions storage) => (_disk, _storage, _directory) = (disk, storage, DataDirectory.Open(disk, storage, []));

    public static bool HasData(IDisk disk, StorageOptions storage) => NamedZxids(disk, storage).Any();

    /// <summary>Whether a directory's epoch or file names show that it has data newer than <paramref name="zxid"/>.</summary>
    public static bool HasPassed(IDisk disk, StorageOptions storage, Zxid zxid) =>
        HighestEpoch(disk, storage) > zxid.Epoch || NamedZxids(disk, storage).Any(named => named > zxid);

    /// <summary>The highest epoch that a directory's files record.</summary>
    public static int HighestEpoch(IDisk disk, StorageOptions storage)
    {
        string? text = SmallFile.TryRead(disk, Path.Combine(storage.SnapshotFiles, EpochFiles.AcceptedName));
        int accepted = int.TryParse(text.AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out int epoch) ? epoch : 0;
        return NamedZxids(disk, storage).Select(static zxid => zxid.Epoch).Append(accepted).Max();
    }

    /// <summary>Writes the snapshot under a temporary name, and reads it back. The directory's data does not change yet.</summary>
    /// <exception cref="StorageException">The disk failed or is full.</exception>
    public void Prepare(RecoveredState state)
    {
        using (SnapshotFileWriter file = new(_disk, _storage.SnapshotFiles, state.LastZxid, name: UnverifiedName))
            new ReceivedState(state).WriteTo(file);
        using SnapshotFileReader reader = new(_disk, PathOf(UnverifiedName), _storage.MaxEntryLength);
        reader.Verify();
    }

    /// <summary>Activates the prepared snapshot, and moves the old files to a separate folder.</summary>
    /// <param name="isJoined">Whether another member was restored first. See <see cref="RestoreJoin"/>.</param>
    /// <returns>The folder with the old files, or null if there were none.</returns>
    /// <exception cref="StorageException">The disk failed.</exception>
    public string? Commit(RecoveredState state, bool isJoined = false)
    {
        Zxid last = state.LastZxid;
        string snapshot = DataFileName.Snapshot(last);
        string mark = RestoreFiles.JoinedName(last.Epoch);

        // Record that this history skips all earlier epochs. A member that still has data from before the restore is then rejected, even if
        // its data has no ensemble id to compare.
        IdentityView identity = EnsembleIdentity.Read(state.Tree, last);
        PendingRestore pending = new(_disk, _storage);
        pending.Begin(last, new CommitRecord(last, identity.Id, identity.ChosenAt, EpochGaps.None.With(Zxid.Zero, last.Epoch)));

        // The "joined" marker file says that another member was restored first. Write it before the snapshot. If the snapshot already
        // exists, this restore is a repeat and this member may itself have been the first, so add no marker.
        if (!isJoined)
            SmallFile.Remove(_disk, PathOf(mark));
        else if (!_disk.Exists(PathOf(snapshot)))
            pending.WriteEpoch(mark, last.Epoch);

        _disk.Rename(PathOf(UnverifiedName), PathOf(snapshot));
        _disk.SyncDirectory(_storage.SnapshotFiles);
        return pending.Finish(last) ? Path.Combine(_storage.DataDirectory, RestoreFiles.OldDataFolder(last.Epoch)) : null;
    }

    /// <summary>Deletes a prepared snapshot that was not committed, and unlocks the directories.</summary>
    public void Dispose()
    {
        try
        {
            SmallFile.Remove(_disk, PathOf(UnverifiedName));
        }
        finally
        {
            _directory.Dispose();
        }
    }

    private static IEnumerable<Zxid> NamedZxids(IDisk disk, StorageOptions storage)
    {
        foreach (DiskEntry entry in ((string[])[storage.SnapshotFiles, storage.LogFiles]).Where(disk.Exists).SelectMany(disk.List))
        {
            if (DataFileName.TryParseLog(entry.Name, out Zxid zxid) || DataFileName.TryParseSnapshot(entry.Name, out zxid, out _)
                || DataFileName.TryParseInstalling(entry.Name, out zxid))
            {
                yield return zxid;
            }
        }
    }

    private string PathOf(string name) => Path.Combine(_storage.SnapshotFiles, name);
}
