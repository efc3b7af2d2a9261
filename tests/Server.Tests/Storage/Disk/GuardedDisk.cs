using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Storage.Disk;

/// <summary>Simulates read-only files, because file permissions have no effect when the tests run as root.</summary>
internal sealed class GuardedDisk(IDisk disk, Predicate<string> isReadOnly) : IDisk
{
    public IDiskFile Open(string path, DiskOpenMode mode) =>
        mode == DiskOpenMode.Read || !isReadOnly(path) ? disk.Open(path, mode) : throw DiskFaults.Denied("open", path);

    public bool Exists(string path) => disk.Exists(path);

    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    public IReadOnlyList<DiskEntry> List(string directory) => disk.List(directory);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void Delete(string path) => disk.Delete(path);

    public void SyncDirectory(string path) => disk.SyncDirectory(path);

    public DiskSpace Space(string directory) => disk.Space(directory);

    public IDisposable? TryLock(string path, string holder) => disk.TryLock(path, holder);
}
