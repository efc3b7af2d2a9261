using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Storage.Disk;

/// <summary>
/// Tracks what still needs an fsync. It is stricter than <see cref="SimulatedDisk"/>, which assumes a journal: here, a rename changes both
/// of its directories, and no change makes an earlier one durable.
/// </summary>
internal sealed class SyncTrackingDisk(SimulatedDisk disk) : IDisk
{
    /// <summary>The files and directories that have changed since their last fsync.</summary>
    public HashSet<string> Unsynced { get; } = new(DiskPaths.Comparer);

    /// <summary>Called with the old path.</summary>
    public Action<string>? BeforeRename { get; set; }

    public Action<string>? BeforeDelete { get; set; }

    public IDiskFile Open(string path, DiskOpenMode mode)
    {
        if (mode == DiskOpenMode.Create)
            ChangeDirectoryOf(path);
        return new Handle(Unsynced, disk.Open(path, mode));
    }

    public bool Exists(string path) => disk.Exists(path);

    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    public IReadOnlyList<DiskEntry> List(string directory) => disk.List(directory);

    public void Rename(string from, string to)
    {
        BeforeRename?.Invoke(from);
        disk.Rename(from, to);
        ChangeDirectoryOf(from);
        ChangeDirectoryOf(to);
        if (Unsynced.Remove(from))
            Unsynced.Add(to);
    }

    public void Delete(string path)
    {
        BeforeDelete?.Invoke(path);
        disk.Delete(path);
        ChangeDirectoryOf(path);
        Unsynced.Remove(path);
    }

    public void SyncDirectory(string path) => Unsynced.Remove(path);

    public DiskSpace Space(string directory) => disk.Space(directory);

    public IDisposable? TryLock(string path, string holder) => disk.TryLock(path, holder);

    private void ChangeDirectoryOf(string path) => Unsynced.Add(Path.GetDirectoryName(path)!);

    private sealed class Handle(HashSet<string> unsynced, IDiskFile file) : IDiskFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(Span<byte> buffer, long offset) => file.Read(buffer, offset);

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            file.Write(bytes, offset);
            unsynced.Add(Path);
        }

        public void SetLength(long length)
        {
            file.SetLength(length);
            unsynced.Add(Path);
        }

        public void WriteOut(long offset, long length) => file.WriteOut(offset, length);

        public void SyncData() => Sync();

        public void Sync() => unsynced.Remove(Path);

        public void Dispose() => file.Dispose();
    }
}
