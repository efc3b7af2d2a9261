using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Backup;

/// <summary>
/// A disk that gives every new file and directory to the user who runs the server. Data files are accessible only to their owner, so the
/// server could not otherwise open files that another user, such as root, had written.
/// </summary>
internal sealed class OwnedDisk(IDisk disk, uint user, uint group) : IDisk
{
    /// <summary>Wraps a disk so that new files get the data directories' owner. Null if root owns them, or if not on Linux.</summary>
    public static OwnedDisk? For(IDisk disk, StorageOptions storage)
    {
        // Unless running as root, check only the snapshot folder: a server's other directories may be shared and belong to another user.
        List<string> paths = [storage.SnapshotFiles];
        if (Environment.IsPrivilegedProcess)
        {
            string existing = storage.DataDirectory;
            while (!disk.Exists(existing) && Path.GetDirectoryName(existing) is { } parent)
                existing = parent;
            paths.AddRange([existing, storage.LogFiles, storage.DataLogDirectory ?? existing]);
        }

        return paths.Select(Posix.OwnerOf).FirstOrDefault(static owner => owner is { User: not 0 }) is { } found
            ? new OwnedDisk(disk, found.User, found.Group)
            : null;
    }

    public IDiskFile Open(string path, DiskOpenMode mode) =>
        mode == DiskOpenMode.Create ? WithOwner(path, disk.Open(path, mode)) : disk.Open(path, mode);

    public IDisposable? TryLock(string path, string holder) =>
        disk.Exists(path) ? disk.TryLock(path, holder) : disk.TryLock(path, holder) is { } taken ? WithOwner(path, taken) : null;

    public void CreateDirectory(string path)
    {
        if (disk.Exists(path))
            return;

        CreateDirectory(Path.GetDirectoryName(path)!);
        disk.CreateDirectory(path);
        if (!TrySetOwner(path))
        {
            Directory.Delete(path);
            throw RejectionError(path);
        }
    }

    public bool Exists(string path) => disk.Exists(path);

    public IReadOnlyList<DiskEntry> List(string directory) => disk.List(directory);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void Delete(string path) => disk.Delete(path);

    public void SyncDirectory(string path) => disk.SyncDirectory(path);

    public DiskSpace Space(string directory) => disk.Space(directory);

    public PathAnchor? Anchor(string path) => disk.Anchor(path);

    private T WithOwner<T>(string path, T open)
        where T : IDisposable
    {
        if (TrySetOwner(path))
            return open;

        open.Dispose();
        disk.Delete(path);
        throw RejectionError(path);
    }

    private bool TrySetOwner(string path) => Posix.OwnerOf(path)?.User == user || Posix.ChangeOwner(path, user, group) == 0;

    private DataDirectoryException RejectionError(string path) =>
        new($"Cannot give '{path}' to user {user}, who owns the data directory. The server could not open it. Run the command as that user.");
}
