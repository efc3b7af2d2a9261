using System.Globalization;

namespace Coordination.Server.Storage;

/// <summary>
/// Keeps snapshots and logs that a member can no longer use, but that may hold the only copy of acknowledged writes. Each set goes to a
/// numbered folder that has the layout of a data directory. The server never deletes one.
/// </summary>
internal sealed class Quarantine(IDisk disk, StorageOptions options)
{
    /// <summary>The name of the folder in the data directory and in the log directory.</summary>
    public const string Name = "quarantine";

    private const int CopyBytes = 1 << 20;

    /// <summary>The number of unused quarantine folders.</summary>
    public int Room => FreeSlots().Count();

    /// <summary>Whether the data directory has any snapshot or log.</summary>
    public bool HasFilesToKeep => Sources().Any(source => DataFiles(source.Directory).Count > 0);

    /// <summary>The folder of a set, for messages.</summary>
    public string PathOf(int slot) => PathOf(options.DataDirectory, slot);

    /// <summary>The first unused folder.</summary>
    /// <exception cref="DataDirectoryException">All folders are in use.</exception>
    public int NextSlot() => FreeSlots().Cast<int?>().FirstOrDefault() ?? throw new DataDirectoryException(
        $"'{Path.Combine(options.DataDirectory, Name)}' is full. Move or delete its folders, or raise coordination.quarantineLimit.");

    /// <summary>Moves all snapshots and then all logs, durably. After a crash, the same call moves the rest.</summary>
    public void MoveAll(int slot) => Keep(slot, Move);

    /// <summary>Copies all snapshots and logs, durably.</summary>
    public void CopyAll(int slot) => Keep(slot, Copy);

    private static string PathOf(string root, int slot) => Path.Combine(root, Name, slot.ToString(CultureInfo.InvariantCulture));

    private static string FilesOf(string root, int slot) => Path.Combine(PathOf(root, slot), DataFileName.FormatDirectory);

    private (string Root, string Directory)[] Sources() => DataDirectory.IsSplit(options)
        ? [(options.DataDirectory, options.SnapshotFiles), (options.DataLogDirectory!, options.LogFiles)]
        : [(options.DataDirectory, options.SnapshotFiles)];

    private IEnumerable<int> FreeSlots() => Enumerable.Range(1, options.QuarantineLimit).Where(
        slot => !Sources().Select(source => FilesOf(source.Root, slot)).Any(files => disk.Exists(files) && disk.List(files).Count > 0));

    private List<string> DataFiles(string directory) =>
    [
        .. disk.List(directory).Select(static entry => entry.Name)
            .Where(static name => DataFileName.TryParseSnapshot(name, out _, out _) || DataFileName.TryParseLog(name, out _))
            .OrderDescending(StringComparer.Ordinal),
    ];

    private void Keep(int slot, Action<string, string> transfer)
    {
        foreach ((string root, string directory) in Sources())
        {
            string target = FilesOf(root, slot);
            disk.CreateDirectory(target);
            foreach (string name in DataFiles(directory))
                transfer(Path.Combine(directory, name), Path.Combine(target, name));
            disk.SyncDirectory(target);
            disk.SyncDirectory(directory);
        }
    }

    private void Move(string from, string to)
    {
        try
        {
            disk.Rename(from, to);
        }
        catch (DiskException e) when (e is not DiskSyncException)
        {
            // version-2 can be a mount point or a link to another file system.
            Copy(from, to);
            disk.SyncDirectory(Path.GetDirectoryName(to)!);
            disk.Delete(from);
        }
    }

    private void Copy(string from, string to)
    {
        using IDiskFile source = disk.Open(from, DiskOpenMode.Read);
        using IDiskFile target = disk.Open(to, DiskOpenMode.Create);
        byte[] buffer = new byte[CopyBytes];
        long offset = 0;
        for (int count; (count = source.Read(buffer, offset)) > 0; offset += count)
            target.Write(buffer.AsSpan(0, count), offset);
        target.Sync();
    }
}
