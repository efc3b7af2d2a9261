namespace Coordination.Server.Storage;

/// <summary>
/// Detects that the file or directory at a path was deleted, moved or replaced. Writes and fsyncs to a deleted file still succeed, so they
/// cannot reveal this. The anchor keeps a descriptor open, because a new file could otherwise reuse the inode number.
/// </summary>
internal sealed class PathAnchor : IDisposable
{
    private readonly string _path;
    private readonly FileIdentity? _identity;
    private int _descriptor = -1;

    /// <param name="path">An existing file or directory.</param>
    /// <param name="isNative">Whether Linux calls are available. Without them, the anchor only checks that the path exists.</param>
    /// <exception cref="DiskException">The path cannot be opened.</exception>
    public PathAnchor(string path, bool isNative)
    {
        _path = path;
        if (!isNative)
            return;

        _descriptor = Posix.Open(path, Posix.PathOnly | Posix.CloseOnExec);
        if (_descriptor < 0)
            throw Posix.Failure("open", path);
        _identity = Posix.IdentityOf(_descriptor);
    }

    /// <summary>Checks that the path still refers to the original file or directory. It makes one system call and no disk access.</summary>
    /// <exception cref="DiskException">The file or directory was deleted, moved or replaced.</exception>
    public void Require()
    {
        if (_identity is null ? !Path.Exists(_path) : !IsSame(Posix.IdentityOf(_path)))
            throw new DataRemovedException(_path);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        int descriptor = Interlocked.Exchange(ref _descriptor, -1);
        if (descriptor >= 0)
            _ = Posix.Close(descriptor);
    }

    // Also compare with the descriptor's current identity, because an overlay file system can change a file's inode number when it copies
    // the file to its upper layer.
    private bool IsSame(FileIdentity? found) => found is not null && (found == _identity || found == Posix.IdentityOf(_descriptor));
}
