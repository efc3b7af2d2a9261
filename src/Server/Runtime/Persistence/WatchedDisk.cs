using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>Records the disk calls in progress, so that the <see cref="Watchdog"/> can tell a stalled disk from a hung server.</summary>
internal sealed class WatchedDisk(IDisk disk) : IDisk
{
    private readonly Lock _gate = new();
    private readonly List<Call> _calls = [];

    /// <summary>Describes the oldest call in progress, or returns null if no thread waits for a disk.</summary>
    public string? DescribeWait()
    {
        lock (_gate)
        {
            if (_calls is [var oldest, ..])
                return $"thread '{oldest.Thread.Name}' is waiting for the disk ({oldest.Name} of '{oldest.Path}')";
        }

        return OperatingSystem.IsLinux() ? DescribeKernelWait() : null;
    }

    public IDiskFile Open(string path, DiskOpenMode mode)
    {
        using Scope call = Begin("open", path);
        return new WatchedFile(this, disk.Open(path, mode));
    }

    public bool Exists(string path)
    {
        using Scope call = Begin("stat", path);
        return disk.Exists(path);
    }

    public void CreateDirectory(string path)
    {
        using Scope call = Begin("mkdir", path);
        disk.CreateDirectory(path);
    }

    public IReadOnlyList<DiskEntry> List(string directory)
    {
        using Scope call = Begin("list", directory);
        return disk.List(directory);
    }

    public void Rename(string from, string to)
    {
        using Scope call = Begin("rename", from);
        disk.Rename(from, to);
    }

    public void Delete(string path)
    {
        using Scope call = Begin("delete", path);
        disk.Delete(path);
    }

    public void SyncDirectory(string path)
    {
        using Scope call = Begin("fsync", path);
        disk.SyncDirectory(path);
    }

    public DiskSpace Space(string directory)
    {
        using Scope call = Begin("statvfs", directory);
        return disk.Space(directory);
    }

    public IDisposable? TryLock(string path, string holder)
    {
        using Scope call = Begin("lock", path);
        return disk.TryLock(path, holder);
    }

    public PathAnchor? Anchor(string path)
    {
        using Scope call = Begin("stat", path);
        return disk.Anchor(path);
    }

    /// <summary>Finds a thread in uninterruptible sleep. A thread can wait for a disk without a call, for swap or for a page of the program.</summary>
    private static string? DescribeKernelWait()
    {
        try
        {
            string? thread = Directory.EnumerateDirectories("/proc/self/task")
                .FirstOrDefault(static task => File.ReadAllText($"{task}/stat").Contains(") D ", StringComparison.Ordinal));
            return thread is null ? null : $"thread {Path.GetFileName(thread)} is waiting for I/O in the kernel";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private Scope Begin(string name, string path)
    {
        Call call = new(Thread.CurrentThread, name, path);
        lock (_gate)
            _calls.Add(call);
        return new Scope(this, call);
    }

    private readonly record struct Call(Thread Thread, string Name, string Path);

    private readonly struct Scope(WatchedDisk disk, Call call) : IDisposable
    {
        public void Dispose()
        {
            lock (disk._gate)
                disk._calls.Remove(call);
        }
    }

    private sealed class WatchedFile(WatchedDisk disk, IDiskFile file) : IDiskFile
    {
        public string Path => file.Path;

        public long Length
        {
            get
            {
                using Scope call = disk.Begin("stat", Path);
                return file.Length;
            }
        }

        public bool IsLastReference
        {
            get
            {
                using Scope call = disk.Begin("stat", Path);
                return file.IsLastReference;
            }
        }

        public void CopyPermissionsFrom(string model)
        {
            using Scope call = disk.Begin("chmod", Path);
            file.CopyPermissionsFrom(model);
        }

        public int Read(Span<byte> buffer, long offset)
        {
            using Scope call = disk.Begin("read", Path);
            return file.Read(buffer, offset);
        }

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            using Scope call = disk.Begin("write", Path);
            file.Write(bytes, offset);
        }

        public void SetLength(long length)
        {
            using Scope call = disk.Begin("truncate", Path);
            file.SetLength(length);
        }

        public void SyncData()
        {
            using Scope call = disk.Begin("fsync", Path);
            file.SyncData();
        }

        public void WriteOut(long offset, long length)
        {
            using Scope call = disk.Begin("writeback", Path);
            file.WriteOut(offset, length);
        }

        public void StartWriteback(long offset, long length)
        {
            using Scope call = disk.Begin("writeback", Path);
            file.StartWriteback(offset, length);
        }

        public void Sync()
        {
            using Scope call = disk.Begin("fsync", Path);
            file.Sync();
        }

        public void Dispose()
        {
            using Scope call = disk.Begin("close", Path);
            file.Dispose();
        }
    }
}
