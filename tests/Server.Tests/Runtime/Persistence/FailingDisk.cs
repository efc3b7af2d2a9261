using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Runtime.Persistence;

/// <summary>The physical disk, with hooks that make its operations fail or slow down.</summary>
internal sealed class FailingDisk : IDisk
{
    private readonly PhysicalDisk _disk = PhysicalDisk.Instance;

    /// <summary>Whether every fdatasync fails with an I/O error.</summary>
    public bool FailSyncs { get; set; }

    /// <summary>Returns the extra delay of each fdatasync, in milliseconds.</summary>
    public Func<int>? Delay { get; set; }

    /// <summary>Runs with the call name and the path before an open, a write or a writeback. Throw from it to fail the call.</summary>
    public Action<string, string>? Calling { get; set; }

    public IDiskFile Open(string path, DiskOpenMode mode)
    {
        Calling?.Invoke("open", path);
        return new File(this, _disk.Open(path, mode));
    }

    public bool Exists(string path) => _disk.Exists(path);

    public void CreateDirectory(string path) => _disk.CreateDirectory(path);

    /// <summary>Runs whenever a directory is listed.</summary>
    public Action? Listing { get; set; }

    public IReadOnlyList<DiskEntry> List(string directory)
    {
        Listing?.Invoke();
        return _disk.List(directory);
    }

    public void Rename(string from, string to) => _disk.Rename(from, to);

    public void Delete(string path) => _disk.Delete(path);

    public void SyncDirectory(string path) => _disk.SyncDirectory(path);

    /// <summary>The free space to report, or null for the real value.</summary>
    public DiskSpace? Available { get; set; }

    /// <summary>Runs whenever the free space is read.</summary>
    public Action? Measuring { get; set; }

    public DiskSpace Space(string directory)
    {
        Measuring?.Invoke();
        return Available ?? _disk.Space(directory);
    }

    public IDisposable? TryLock(string path, string holder) => _disk.TryLock(path, holder);

    /// <summary>Runs before anything is read from a file.</summary>
    public Action<string>? Reading { get; set; }

    private sealed class File(FailingDisk disk, IDiskFile file) : IDiskFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(Span<byte> buffer, long offset)
        {
            disk.Reading?.Invoke(Path);
            return file.Read(buffer, offset);
        }

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            disk.Calling?.Invoke("pwrite", Path);
            file.Write(bytes, offset);
        }

        public void SetLength(long length) => file.SetLength(length);

        public void SyncData()
        {
            if (disk.FailSyncs)
                throw new DiskSyncException("fdatasync", file.Path, 5, "Input/output error");
            if (disk.Delay?.Invoke() is { } delay and > 0)
                Thread.Sleep(delay);
            file.SyncData();
        }

        public void WriteOut(long offset, long length) => file.WriteOut(offset, length);

        public void StartWriteback(long offset, long length)
        {
            disk.Calling?.Invoke("sync_file_range", Path);
            file.StartWriteback(offset, length);
        }

        public void Sync() => file.Sync();

        public void Dispose() => file.Dispose();
    }
}
