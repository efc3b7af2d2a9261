using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Keeps snapshots and logs that a member can no longer use, but that may hold the only copy of acknowledged writes. Each set of files is
/// moved to a numbered folder (a slot) with the layout of a data directory. The server never deletes these folders.
/// </summary>
internal sealed class Quarantine(IDisk disk, StorageOptions options)
{
    public const string Name = "quarantine";

    private const int CopyBytes = 1 << 20;

    /// <summary>The file name prefix of a fully written, truncated copy of a log that is about to replace the original.</summary>
    private const string Shortened = "shortened-";

    /// <summary>The number of unused quarantine folders.</summary>
    public int Available => FreeSlots().Count();

    /// <summary>Whether the data directory has any snapshot or log.</summary>
    public bool HasFilesToKeep => Sources().Any(source => DataFiles(source.Directory).Count > 0);

    public string PathOf(int slot) => PathOf(options.DataDirectory, slot);

    /// <summary>Returns the number of the first unused quarantine folder.</summary>
    /// <exception cref="DataDirectoryException">All folders are in use.</exception>
    public int NextSlot() => FreeSlots().Cast<int?>().FirstOrDefault() ?? throw new DataDirectoryException(
        $"'{Path.Combine(options.DataDirectory, Name)}' is full. Move or delete its folders, or raise coordination.quarantineLimit.");

    /// <summary>Durably moves all snapshots and then all logs to a quarantine folder. Repeat the call after a crash.</summary>
    public void MoveAll(int slot) => Keep(slot, Move);

    /// <summary>
    /// Durably moves all snapshots and logs into a quarantine folder, and leaves full or truncated copies of some in place. The logs are
    /// moved newest first, so that a crash leaves no gap between the remaining ones.
    /// </summary>
    /// <param name="kept">For each file to leave in place, the number of leading bytes to keep.</param>
    /// <exception cref="DataDirectoryException">There is too little free space. Nothing was changed.</exception>
    public void TakeAll(int slot, IReadOnlyDictionary<string, long> kept)
    {
        foreach ((_, string directory) in Sources())
            RequireSpace(directory, kept);

        Keep(slot, (from, to) =>
        {
            bool isKept = kept.TryGetValue(from, out long length);
            if (isKept && length == LengthOf(from))
            {
                Copy(from, to);
                return;
            }

            string directory = Path.GetDirectoryName(from)!;
            if (isKept)
            {
                string unfinished = Path.Combine(directory, DataFileName.Unfinished(Path.GetFileName(from)));
                Copy(from, unfinished, length);
                disk.Rename(unfinished, Path.Combine(directory, Shortened + Path.GetFileName(from)));
                disk.SyncDirectory(directory);
            }

            Move(from, to);
            disk.SyncDirectory(Path.GetDirectoryName(to)!);
            disk.SyncDirectory(directory);
            if (isKept)
                FinishShortening();
        });
    }

    /// <summary>
    /// Completes the replacement of logs by their truncated copies. Renames each copy to its original's name, or deletes the copy if a
    /// crash left the original in place.
    /// </summary>
    public void FinishShortening()
    {
        foreach (DiskEntry file in disk.List(options.LogFiles).Where(static file => file.Name.StartsWith(Shortened, StringComparison.Ordinal)))
        {
            string shortened = Path.Combine(options.LogFiles, file.Name);
            string original = Path.Combine(options.LogFiles, file.Name[Shortened.Length..]);
            if (disk.Exists(original))
                disk.Delete(shortened);
            else
                disk.Rename(shortened, original);
            disk.SyncDirectory(options.LogFiles);
        }
    }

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
            .OrderByDescending(static name => DataFileName.TryParseLog(name, out Zxid first) ? first.Value : long.MaxValue)
            .ThenByDescending(static name => name, StringComparer.Ordinal),
    ];

    private long LengthOf(string path)
    {
        using IDiskFile file = disk.Open(path, DiskOpenMode.Read);
        return file.Length;
    }

    private void RequireSpace(string directory, IReadOnlyDictionary<string, long> kept)
    {
        long needed = 0;
        foreach (string name in DataFiles(directory))
        {
            using IDiskFile file = disk.Open(Path.Combine(directory, name), DiskOpenMode.Read);
            if (kept.TryGetValue(file.Path, out long length))
                needed += Math.Min(length, LogTail.FindDataEnd(file, 0));
        }

        long free = disk.Space(directory).Free;
        if (free < needed)
        {
            throw new DataDirectoryException(
                Invariant($"Accepting the loss needs {needed} bytes for a copy of the data that stays in '{directory}', but only {free} are free. ")
                + "Nothing was changed. Free some space and start the member again.");
        }
    }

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
            // Copy the file if it cannot be renamed. The version-2 directory can be a mount point or a link to another file system.
            Copy(from, to);
            disk.SyncDirectory(Path.GetDirectoryName(to)!);
            disk.Delete(from);
        }
    }

    /// <summary>Copies a file, or only its first <paramref name="length"/> bytes. A log's padding stays sparse in the copy.</summary>
    private void Copy(string from, string to, long? length = null)
    {
        using IDiskFile source = disk.Open(from, DiskOpenMode.Read);
        using IDiskFile target = disk.Open(to, DiskOpenMode.Create);
        target.CopyPermissionsFrom(from);
        long end = length ?? LogTail.FindDataEnd(source, 0);
        byte[] buffer = new byte[Math.Min(CopyBytes, end)];
        long offset = 0;
        for (int count; (count = source.Read(buffer.AsSpan(0, (int)Math.Min(buffer.Length, end - offset)), offset)) > 0; offset += count)
            target.Write(buffer.AsSpan(0, count), offset);
        target.SetLength(length ?? source.Length);
        target.Sync();
    }
}
