using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Backup;

/// <summary>A read-only disk that keeps chosen files open, so that they stay readable when a running server purges them.</summary>
internal sealed class PinnedDisk(IDisk disk) : IDisk, IDisposable
{
    private readonly ReadOnlyDisk _disk = new(disk);
    private readonly Dictionary<string, IDiskFile> _pinned = new(StringComparer.Ordinal);

    /// <exception cref="DiskException">A file is gone or cannot be read.</exception>
    public void Pin(IEnumerable<string> paths)
    {
        foreach (string path in paths.Where(path => !_pinned.ContainsKey(path)))
            _pinned.Add(path, _disk.Open(path, DiskOpenMode.Read));
    }

    public IDiskFile Open(string path, DiskOpenMode mode) =>
        mode == DiskOpenMode.Read && _pinned.TryGetValue(path, out IDiskFile? file) ? new Borrowed(file) : _disk.Open(path, mode);

    public bool Exists(string path) => _pinned.ContainsKey(path) || _disk.Exists(path);

    public IReadOnlyList<DiskEntry> List(string directory) => _disk.List(directory);

    public DiskSpace Space(string directory) => _disk.Space(directory);

    public void CreateDirectory(string path) => _disk.CreateDirectory(path);

    public void Rename(string from, string to) => _disk.Rename(from, to);

    public void Delete(string path) => _disk.Delete(path);

    public void SyncDirectory(string path) => _disk.SyncDirectory(path);

    public IDisposable? TryLock(string path, string holder) => _disk.TryLock(path, holder);

    public void Dispose()
    {
        foreach (IDiskFile file in _pinned.Values)
            file.Dispose();
        _pinned.Clear();
    }

    /// <summary>A pinned file for one reader. Disposing of it leaves the file open.</summary>
    private sealed class Borrowed(IDiskFile file) : IDiskFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(Span<byte> buffer, long offset) => file.Read(buffer, offset);

        public void Write(ReadOnlySpan<byte> bytes, long offset) => throw new NotSupportedException();

        public void SetLength(long length) => throw new NotSupportedException();

        public void SyncData() => throw new NotSupportedException();

        public void WriteOut(long offset, long length) => throw new NotSupportedException();

        public void Sync() => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
