using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Keeps a wrong path or a lost disk from looking like an empty tree or an empty log. It also enforces <c>db.autocreate=no</c> and
/// <c>datadir.autocreate=no</c>.
/// </summary>
internal static class ExpectedData
{
    private const string Permission = "initialize";
    private const string LogLocation = "dataLogDir.last";

    /// <summary>
    /// Refuses to start if the log or a directory is missing. Call it before opening the directories, because that creates them.
    /// </summary>
    /// <exception cref="DataDirectoryException">The message says what is missing and what to do.</exception>
    public static void Require(IDisk disk, StorageOptions storage, CoordinationServerOptions options)
    {
        if (!MayBeNew(disk, storage, options))
            RequireLog(disk, storage);
        if (!new CommitRecordFile(disk, storage).IsOfMember)
        {
            RequireOwnLog(disk, storage);
            RequireNewestLog(disk, storage);
        }

        if (options.CreateDataDirectory)
            return;

        RequireDirectory(disk, storage.SnapshotFiles);
        RequireDirectory(disk, storage.LogFiles);
    }

    /// <summary>Opens a standalone server's data. No other server could replace lost data, so it refuses to start if some is missing.</summary>
    /// <param name="admit">Can refuse the start. It runs before the data is marked as standalone, so that a refused member can still rejoin.</param>
    /// <exception cref="StorageException">The data is missing, damaged or inconsistent.</exception>
    public static StorageEngine Open(IDisk disk, StorageOptions storage, CoordinationServerOptions options, Action admit)
    {
        if (!MayBeNew(disk, storage, options) && !HoldsData(disk, storage.SnapshotFiles) && !HoldsData(disk, storage.LogFiles))
        {
            throw new DataDirectoryException(
                $"There is no data in '{storage.SnapshotFiles}', and db.autocreate is off. Check dataDir, restore a backup of this "
                + $"standalone server, or create the file '{PermissionIn(storage.DataDirectory)}' to start with an empty database.");
        }

        RequireOwnLog(disk, storage);
        StorageEngine engine = StorageEngine.Open(disk, storage);
        try
        {
            if (RestoreFiles.IsJoined(disk, storage, engine.Last.Epoch))
            {
                throw new DataDirectoryException(
                    $"'{storage.DataDirectory}' is a copy of another member's restored data, so a standalone server would repeat that "
                    + "ensemble's fencing tokens. Add the member list, or restore the original backup into this directory alone.");
            }

            admit();
            engine.RecordNewestLog();
            new CommitRecordFile(disk, storage).MarkStandalone();
            RecordLogLocation(disk, storage);
            return engine;
        }
        catch
        {
            engine.Dispose();
            throw;
        }
    }

    /// <summary>Refuses the data of a standalone server whose newest log was deleted.</summary>
    /// <exception cref="DataDirectoryException">The message names the log.</exception>
    public static void RequireNewestLog(IDisk disk, StorageOptions storage)
    {
        if (!IsPermitted(disk, storage) && new NewestLogFile(disk, storage).FindMissing() is { } log)
        {
            throw new DataDirectoryException(
                $"The newest log, '{log}', is missing, so starting could lose acknowledged writes. "
                + $"Check dataLogDir, restore the logs or a backup, or create the file '{PermissionIn(storage.DataDirectory)}' to accept the loss.");
        }
    }

    /// <summary>Whether a server without data may start with an empty database.</summary>
    public static bool MayBeNew(IDisk disk, StorageOptions storage, CoordinationServerOptions options) =>
        options.CreateDatabase || IsPermitted(disk, storage);

    /// <summary>Whether a file named <c>initialize</c> exists. This check does not delete that file.</summary>
    public static bool IsPermitted(IDisk disk, StorageOptions storage) =>
        disk.Exists(PermissionIn(storage.DataDirectory)) || (storage.DataLogDirectory is { } logs && disk.Exists(PermissionIn(logs)));

    /// <summary>
    /// Removes the <c>initialize</c> file once the directory has data. If the file stayed, a later loss of data would look like a new
    /// installation. A startup that fails before this call leaves the file for the next attempt.
    /// </summary>
    public static void Confirm(IDisk disk, StorageOptions storage)
    {
        if (storage.DataLogDirectory is { } logs)
        {
            // The next startup detects a lost log directory by the two lock files, so make their names durable.
            disk.SyncDirectory(logs);
            disk.SyncDirectory(storage.DataDirectory);
            SmallFile.Remove(disk, PermissionIn(logs));
        }

        SmallFile.Remove(disk, PermissionIn(storage.DataDirectory));
    }

    /// <summary>
    /// Returns advice for a member with no data and no <c>initialize</c> file. Such a member does not vote, so an ensemble of them can wait
    /// for a leader forever.
    /// </summary>
    public static string ExplainMissing(StorageOptions storage, bool bootstraps, bool isOnlyVoter, bool isOutdated)
    {
        string missing = $"There is no data in '{storage.SnapshotFiles}'";
        string permission = PermissionIn(storage.DataDirectory);
        if (bootstraps)
        {
            return $"{missing}. This member does not vote until it has synchronized with a leader, or until every listed voter runs and has no "
                + "data either. If the members with data are too few for a quorum, see 'Replace a member that lost its data' in "
                + "docs/server/ensembles.md";
        }

        if (isOutdated)
        {
            return $"{missing}. This member does not vote until it has synchronized with a leader. Its zoo.cfg is outdated, so the file "
                + $"'{permission}' has no effect. If the quorum needs its vote, first give it a zoo.cfg with the current members, and then see "
                + "'Replace a member that lost its data' in docs/server/ensembles.md. To begin a new, empty ensemble after the other voters have "
                + "stopped for good, create that file again, together with 'lead-alone', and restart";
        }

        if (isOnlyVoter)
        {
            return $"{missing}, and db.autocreate is off. This member is the only voter in its list, so no leader can give it the data. If the "
                + "ensemble has other members, list them and restart this one. If it has none, restore a backup, or create the empty file "
                + $"'{permission}' and restart to begin a new, empty ensemble";
        }

        return $"{missing}, and db.autocreate is off: this member does not vote until it has synchronized with a leader. If the whole ensemble is "
            + $"new, stop all members, create an empty file such as '{permission}' on each, and start them. If one member has data, create the "
            + "file on only as many others as it needs for a quorum (one, in an ensemble of three). Otherwise the empty members can form a quorum "
            + "on their own, and the data is lost";
    }

    /// <summary>
    /// The path of the <c>initialize</c> file, which permits a start without data. Apache reads the file from the log directory, but
    /// Apache's script writes it to the data directory, so callers check both.
    /// </summary>
    private static string PermissionIn(string directory) => Path.Combine(directory, Permission);

    /// <summary>
    /// Whether a server has used the data directory, and so had a log directory too. A restore also leaves a lock file, but it may not know
    /// the log directory. Its commit record ends with the new identity until the first standalone start replaces that record.
    /// </summary>
    private static bool HasRunHere(IDisk disk, StorageOptions storage) =>
        HasLockFile(disk, storage.DataDirectory)
        && !(new CommitRecordFile(disk, storage).TryRead() is { ChosenAt.Epoch: >= RestoredHistory.FirstEpoch } record && record.Committed == record.ChosenAt);

    /// <summary>Requires the log of data that no other server has: that of a standalone server, also at its first start as a member.</summary>
    private static void RequireOwnLog(IDisk disk, StorageOptions storage)
    {
        if (!HasRunHere(disk, storage) || IsPermitted(disk, storage))
            return;

        RequireLog(disk, storage);
        if (!DataDirectory.IsSplit(storage) && Holds(disk, storage.SnapshotFiles, DataFileName.LooksLikeSnapshot)
            && !Holds(disk, storage.SnapshotFiles, DataFileName.LooksLikeLog)
            && SmallFile.TryRead(disk, Path.Combine(storage.DataDirectory, LogLocation)) is { } former)
        {
            throw new DataDirectoryException(
                $"'{storage.SnapshotFiles}' has no log, because this server last ran with dataLogDir={former}. Starting would lose all writes since "
                + $"the newest snapshot. Set dataLogDir again, move the logs here, or create the file '{PermissionIn(storage.DataDirectory)}' to "
                + "accept the loss.");
        }
    }

    private static void RecordLogLocation(IDisk disk, StorageOptions storage)
    {
        string record = Path.Combine(storage.DataDirectory, LogLocation);
        try
        {
            if (!DataDirectory.IsSplit(storage))
                SmallFile.Remove(disk, record);
            else if (SmallFile.TryRead(disk, record) != storage.DataLogDirectory)
                SmallFile.Replace(disk, record + ".tmp", record, storage.DataLogDirectory!, Path.Combine(storage.DataDirectory, DataDirectoryLock.FileName));
        }
        catch (DiskException e) when (e is not DiskSyncException)
        {
            // A server with a full disk must still start. The next start writes the record.
        }
    }

    private static bool HasLockFile(IDisk disk, string directory) => disk.Exists(Path.Combine(directory, DataDirectoryLock.FileName));

    /// <summary>
    /// Refuses to start if the log disk was lost, because the snapshots alone lack acknowledged writes.
    /// Having no log is normal before the first write or after installing a leader's snapshot, but then the log directory has a lock file.
    /// </summary>
    private static void RequireLog(IDisk disk, StorageOptions storage)
    {
        // If the logs are in the snapshot directory, a later check rejects them with better advice.
        if (!DataDirectory.IsSplit(storage)
            || (HasLockFile(disk, storage.DataLogDirectory!) && disk.Exists(storage.LogFiles))
            || HoldsData(disk, storage.LogFiles)
            || !Holds(disk, storage.SnapshotFiles, DataFileName.LooksLikeSnapshot)
            || Holds(disk, storage.SnapshotFiles, DataFileName.LooksLikeLog))
        {
            return;
        }

        throw new DataDirectoryException(
            $"'{storage.SnapshotFiles}' has snapshots, but there is no log in '{storage.LogFiles}'. Starting "
            + "would lose all writes since the newest snapshot. Check dataLogDir and that its disk is mounted. "
            + $"If the log is lost on an ensemble member, move '{storage.SnapshotFiles}' away so that the member gets all data "
            + $"from the others. On a standalone server, restore the log from a backup, or create the file "
            + $"'{PermissionIn(storage.DataDirectory)}' to accept the loss and start from the newest snapshot.");
    }

    private static void RequireDirectory(IDisk disk, string directory)
    {
        if (!disk.Exists(directory))
        {
            throw new DataDirectoryException(
                $"The directory '{directory}' does not exist, and datadir.autocreate is off. Check dataDir and dataLogDir, or create the directory.");
        }
    }

    private static bool HoldsData(IDisk disk, string directory) =>
        Holds(disk, directory, static name => DataFileName.LooksLikeLog(name) || DataFileName.LooksLikeSnapshot(name));

    private static bool Holds(IDisk disk, string directory, Func<string, bool> isWanted) =>
        disk.Exists(directory) && disk.List(directory).Any(file => isWanted(file.Name));
}
