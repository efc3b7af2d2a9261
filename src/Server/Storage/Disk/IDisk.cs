namespace Coordination.Server.Storage;

/// <summary>
/// The synchronous file operations that the server needs. Tests use a simulated disk, and storage must survive its faults: a crash that
/// keeps an arbitrary subset of the unsynced writes (per 512-byte sector), size changes and name changes, or a failed fsync that drops the
/// pending data.
/// </summary>
internal interface IDisk
{
    /// <exception cref="DiskException">The file cannot be opened.</exception>
    IDiskFile Open(string path, DiskOpenMode mode);

    bool Exists(string path);

    /// <summary>Durably creates a directory and any missing parent directories.</summary>
    void CreateDirectory(string path);

    /// <summary>The regular files of a directory, in no particular order.</summary>
    IReadOnlyList<DiskEntry> List(string directory);

    /// <summary>Renames within a file system, replacing any existing target. Durable after <see cref="SyncDirectory"/>.</summary>
    void Rename(string from, string to);

    /// <summary>Removes a file. Durable after <see cref="SyncDirectory"/>.</summary>
    void Delete(string path);

    /// <summary>Makes creations, renames and removals in a directory durable.</summary>
    /// <exception cref="DiskSyncException">Fatal: the state on disk is unknown.</exception>
    void SyncDirectory(string path);

    /// <summary>Returns the space that an unprivileged process can use on the file system of a directory.</summary>
    /// <exception cref="DiskException">The call failed.</exception>
    DiskSpace Space(string directory);

    /// <summary>Creates a lock file if needed and locks it exclusively, until disposal or the end of the process.</summary>
    /// <returns>The lock, or null if this process or another already holds it.</returns>
    IDisposable? TryLock(string path, string holder);

    /// <summary>Creates a <see cref="PathAnchor"/> for a path. Returns null if no other process can change this disk.</summary>
    /// <exception cref="DiskException">The path cannot be opened.</exception>
    PathAnchor? Anchor(string path) => null;
}

/// <summary>An open file. Not thread-safe, except that reads may overlap each other.</summary>
internal interface IDiskFile : IDisposable
{
    string Path { get; }

    long Length { get; }

    /// <summary>Whether the file is deleted and this is its only open handle, so nothing else can ever read it. False if unknown.</summary>
    bool IsLastReference => false;

    /// <summary>Fills the buffer and returns the number of bytes read, which is smaller only at the end of the file.</summary>
    int Read(Span<byte> buffer, long offset);

    /// <summary>Writes all of the bytes; the file grows as needed.</summary>
    void Write(ReadOnlySpan<byte> bytes, long offset);

    /// <summary>Truncates the file, or extends it with sparse zeros.</summary>
    void SetLength(long length);

    /// <summary>Copies another file's mode and owner to this new file, if the other file exists and as far as permissions allow.</summary>
    void CopyPermissionsFrom(string model)
    {
    }

    /// <summary>Makes the content durable, along with the metadata that is needed to read it back (the size).</summary>
    /// <exception cref="DiskSyncException">Fatal. Never retry: a retry can succeed even though the kernel dropped the data.</exception>
    void SyncData();

    /// <summary>
    /// Writes a range to the disk, waits for it, and evicts it from the page cache. A large file would otherwise accumulate in memory until
    /// its fsync, which would then delay every other fsync on the disk. This call does not make anything durable.
    /// </summary>
    /// <exception cref="DiskSyncException">Fatal, as for <see cref="SyncData"/>: the next fsync might not report the error.</exception>
    void WriteOut(long offset, long length);

    /// <summary>Starts writing a range to the disk without waiting, so that the next fsync has less to do. Makes nothing durable.</summary>
    /// <exception cref="DiskSyncException">Fatal, as for <see cref="WriteOut"/>.</exception>
    void StartWriteback(long offset, long length)
    {
    }

    /// <summary>Makes content and metadata durable.</summary>
    /// <exception cref="DiskSyncException">Fatal, as for <see cref="SyncData"/>.</exception>
    void Sync();
}

/// <summary>The capacity of a file system.</summary>
/// <param name="Free">Bytes that can still be written.</param>
/// <param name="Total">The total size in bytes.</param>
/// <param name="FreeFiles">Files that can still be created, or <c>long.MaxValue</c> if the file system does not count them.</param>
internal readonly record struct DiskSpace(long Free, long Total, long FreeFiles = long.MaxValue);

internal enum DiskOpenMode
{
    /// <summary>An existing file, for reading.</summary>
    Read,

    /// <summary>An existing file, for reading and writing.</summary>
    ReadWrite,

    /// <summary>A new, empty file that only its owner can access. An existing file of that name is truncated.</summary>
    Create,
}

/// <summary>A file name, without its directory, and the file's size in bytes, including holes.</summary>
internal readonly record struct DiskEntry(string Name, long Length);
