namespace Coordination.Server.Storage;

/// <summary>Creates and locks the data directories, checks that they are not swapped, and removes unfinished files.</summary>
internal sealed class DataDirectory : IDisposable
{
    private readonly List<DataDirectoryLock> _locks = [];
    private PathAnchor? _snapshots;
    private PathAnchor? _logs;

    private DataDirectory()
    {
    }

    /// <summary>Whether snapshots and logs are in separate directories.</summary>
    public bool HasTwoDirectories => _logs is not null;

    /// <exception cref="DataDirectoryLockedException">Another server has locked the directories.</exception>
    /// <exception cref="DataDirectoryException">Logs and snapshots are in each other's directory.</exception>
    public static DataDirectory Open(IDisk disk, StorageOptions options, List<string> notes)
    {
        DataDirectory directory = new();
        try
        {
            disk.CreateDirectory(options.SnapshotFiles);
            disk.CreateDirectory(options.LogFiles);
            directory._locks.Add(DataDirectoryLock.Take(disk, options.DataDirectory));
            directory._snapshots = disk.Anchor(options.SnapshotFiles);
            bool isSplit = IsSplit(options);
            if (isSplit)
            {
                directory._locks.Add(DataDirectoryLock.Take(disk, options.DataLogDirectory!));
                directory._logs = disk.Anchor(options.LogFiles);
                RefuseMixedDirectories(disk, options);
            }

            RemoveUnfinished(disk, options.SnapshotFiles, notes);
            if (isSplit)
                RemoveUnfinished(disk, options.LogFiles, notes);
            new PendingRestore(disk, options).Settle(notes);
            return directory;
        }
        catch (DiskException denied) when (denied.IsDenied)
        {
            directory.Dispose();
            throw new DiskException(
                denied,
                "Make dataDir and dataLogDir writable for this process's user, for example with chown. In the Docker image, that user is 1654, "
                + "and a new volume belongs to root unless it is mounted at /data. See docs/server/deploying.md.");
        }
        catch
        {
            directory.Dispose();
            throw;
        }
    }

    /// <summary>Checks that the paths still name the directories that were opened.</summary>
    /// <exception cref="DiskException">Fatal: a directory was deleted, moved or replaced.</exception>
    public void RequireInPlace()
    {
        _snapshots?.Require();
        _logs?.Require();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _snapshots?.Dispose();
        _logs?.Dispose();
        foreach (DataDirectoryLock taken in _locks)
            taken.Dispose();
        _locks.Clear();
    }

    /// <summary>Whether the options put snapshots and logs in separate directories.</summary>
    public static bool IsSplit(StorageOptions options) => Path.GetFullPath(options.SnapshotFiles) != Path.GetFullPath(options.LogFiles);

    /// <summary>
    /// Rejects snapshots in the log directory and logs in the snapshot directory. An operator who separates the directories and forgets to
    /// move the files would otherwise start with an empty database (ZOOKEEPER-2967).
    /// </summary>
    /// <exception cref="DataDirectoryException">A file is in the wrong directory.</exception>
    public static void RefuseMixedDirectories(IDisk disk, StorageOptions options)
    {
        foreach (DiskEntry entry in disk.List(options.LogFiles))
        {
            if (DataFileName.LooksLikeSnapshot(entry.Name))
                throw Mixed(options.LogFiles, entry.Name, "dataLogDir", "dataDir", options.SnapshotFiles);
        }

        foreach (DiskEntry entry in disk.List(options.SnapshotFiles))
        {
            if (DataFileName.LooksLikeLog(entry.Name))
                throw Mixed(options.SnapshotFiles, entry.Name, "dataDir", "dataLogDir", options.LogFiles);
        }
    }

    private static DataDirectoryException Mixed(string directory, string name, string here, string there, string target) => new(
        $"'{Path.Combine(directory, name)}' is in {here} but belongs in {there} ('{target}'), so the server would ignore it. Move such "
        + "files there, or set both keys to the same directory.");

    private static void RemoveUnfinished(IDisk disk, string directory, List<string> notes)
    {
        bool isChanged = false;
        foreach (DiskEntry entry in disk.List(directory))
        {
            if (!DataFileName.IsUnfinished(entry.Name))
                continue;
            disk.Delete(Path.Combine(directory, entry.Name));
            notes.Add($"Removed the incomplete file '{entry.Name}', which was being written when the server stopped.");
            isChanged = true;
        }

        if (isChanged)
            disk.SyncDirectory(directory);
    }
}
