namespace Coordination.Server.Storage;

/// <summary>A disk that rejects changes. Code that only inspects data uses it, so that a bug there cannot damage the data.</summary>
internal sealed class ReadOnlyDisk(IDisk disk) : IDisk
{
    public IDiskFile Open(string path, DiskOpenMode mode) => mode == DiskOpenMode.Read ? disk.Open(path, mode) : throw ReadOnlyError(path);

    public bool Exists(string path) => disk.Exists(path);

    public IReadOnlyList<DiskEntry> List(string directory) => disk.List(directory);

    public DiskSpace Space(string directory) => disk.Space(directory);

    public void CreateDirectory(string path) => throw ReadOnlyError(path);

    public void Rename(string from, string to) => throw ReadOnlyError(from);

    public void Delete(string path) => throw ReadOnlyError(path);

    public void SyncDirectory(string path) => throw ReadOnlyError(path);

    public IDisposable? TryLock(string path, string holder) => throw ReadOnlyError(path);

    private static InvalidOperationException ReadOnlyError(string path) => new($"Cannot change '{path}': the data was opened read-only.");
}
