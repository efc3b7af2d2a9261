using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Storage.Disk;

/// <summary>Counts the bytes that are read and the files that are open.</summary>
internal sealed class CountingDisk(IDisk disk) : IDisk
{
    public long BytesRead { get; set; }

    public int OpenFiles { get; private set; }

    public IDiskFile Open(string path, DiskOpenMode mode)
    {
        Handle handle = new(this, disk.Open(path, mode));
        OpenFiles++;
        return handle;
    }

    public bool Exists(string path) => disk.Exists(path);

    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    public IReadOnlyList<DiskEntry> List(string directory) => disk.List(directory);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void Delete(string path) => disk.Delete(path);

    public void SyncDirectory(string path) => disk.SyncDirectory(path);

    public DiskSpace Space(string directory) => disk.Space(directory);

    public IDisposable? TryLock(string path, string holder) => disk.TryLock(path, holder);

    private sealed class Handle(CountingDisk disk, IDiskFile file) : IDiskFile
    {
        private bool _isClosed;

        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(Span<byte> buffer, long offset)
        {
            int count = file.Read(buffer, offset);
            disk.BytesRead += count;
            return count;
        }

        public void Write(ReadOnlySpan<byte> bytes, long offset) => file.Write(bytes, offset);

        public void SetLength(long length) => file.SetLength(length);

        public void SyncData() => file.SyncData();

        public void WriteOut(long offset, long length) => file.WriteOut(offset, length);

        public void Sync() => file.Sync();

        public void Dispose()
        {
            if (!_isClosed)
                disk.OpenFiles--;
            _isClosed = true;
            file.Dispose();
        }
    }
}
