using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Backup;

/// <summary>Makes a restored tree the durable state of a running standalone server.</summary>
internal sealed class RestoreInstaller(StorageEngine engine, IDisk disk, StorageOptions storage)
{
    /// <summary>Installs the restored tree. Runs on the log thread, after the last transaction of the old history.</summary>
    /// <param name="newest">The highest zxid in <paramref name="content"/>.</param>
    /// <param name="longestTimeout">The longest timeout that a session of this server can have, in milliseconds.</param>
    /// <exception cref="BackupException">The restore is impossible, and the old data is unchanged.</exception>
    /// <exception cref="StorageException">The state of the disk is unknown. This is fatal.</exception>
    public RecoveredState Install(LoadedTree content, Zxid newest, int longestTimeout, long wallMilliseconds, IEnumerable<string>? revokedKeys = null)
    {
        int epoch = RestoreEpoch.Choose(Math.Max(newest.Epoch, engine.Last.Epoch), wallMilliseconds);
        int hold = content.Sessions.Select(static session => session.TimeoutMilliseconds).Append(longestTimeout).Max();
        RecoveredState state = RestoredState.Create(content.Tree, epoch, hold, wallMilliseconds, revokedKeys);

        // Delete any epoch files left from when this server was an ensemble member. Their epochs would be older than the restored data,
        // which would stop the server from rejoining an ensemble. A standalone server does not need them, so they can be deleted before the
        // install, where a crash cannot leave them next to the new data.
        SmallFile.Remove(disk, Path.Combine(storage.SnapshotFiles, EpochFiles.CurrentName));
        SmallFile.Remove(disk, Path.Combine(storage.SnapshotFiles, EpochFiles.AcceptedName));
        try
        {
            engine.Install(state.LastZxid, new ReceivedState(state), isRestore: true);
        }
        catch (DiskException e) when (e is { IsDiskFull: true } and not DiskSyncException && !IsOnDisk(state.LastZxid))
        {
            throw new BackupException(BackupFailure.Unavailable, $"The disk is full. Nothing was restored. {e.Message}", e);
        }

        return state;
    }

    private bool IsOnDisk(Zxid snapshot) => disk.Exists(Path.Combine(storage.SnapshotFiles, DataFileName.Snapshot(snapshot)));
}
