namespace Coordination.Server.Storage;

/// <summary>A storage operation failed. The message names the file and what the operator can do.</summary>
internal class StorageException : Exception
{
    public StorageException(string message)
        : base(message)
    {
    }

    public StorageException(string message, Exception inner)
        : base(message, inner)
    {
    }

    /// <summary>A description of the damage to a snapshot or log, without repair advice. Null for other failures.</summary>
    public virtual string? Damage => null;
}

/// <summary>A call to the operating system failed.</summary>
internal class DiskException : StorageException
{
    public DiskException(string call, string path, int errno, string reason)
        : base(Invariant($"{call} of '{path}' failed: {reason} (error {errno})"))
    {
        Call = call;
        Path = path;
        Errno = errno;
    }

    public DiskException(string call, string path, Exception inner)
        : base($"{call} of '{path}' failed: {inner.Message}", inner)
    {
        Call = call;
        Path = path;
        Errno = inner.HResult;
    }

    protected DiskException(string call, string path, string message)
        : base(message)
    {
        Call = call;
        Path = path;
    }

    /// <summary>Adds advice to a failure.</summary>
    public DiskException(DiskException failure, string advice)
        : base($"{failure.Message.TrimEnd('.')}. {advice}", failure.InnerException ?? failure)
    {
        Call = failure.Call;
        Path = failure.Path;
        Errno = failure.Errno;
    }

    public string Call { get; }

    public string Path { get; }

    /// <summary>The operating system's error number. On Linux, 28 means "no space left".</summary>
    public int Errno { get; }

    /// <summary>Whether permissions, a file attribute or a read-only file system denied the access.</summary>
    public bool IsDenied => InnerException is UnauthorizedAccessException || DiskErrors.IsDenied(Errno, DiskErrors.Local);

    /// <summary>Whether the disk ran out of space or inodes, or a quota was exceeded.</summary>
    public bool IsDiskFull => DiskErrors.IsFull(Errno, DiskErrors.Local);
}

/// <summary>
/// An fsync failed. The process must stop acknowledging and exit, because the data may be lost even if the next fsync succeeds.
/// </summary>
internal sealed class DiskSyncException : DiskException
{
    public DiskSyncException(string call, string path, int errno, string reason)
        : base(call, path, errno, reason)
    {
    }
}

/// <summary>A directory or the open log disappeared while the server was running, so further writes would not survive a restart.</summary>
internal sealed class DataRemovedException(string path) : DiskException(
    "stat",
    path,
    $"'{path}' was deleted, moved or replaced while the server was running, so writes are no longer durable. If it was moved, move it "
    + "back before you restart. Otherwise restore a standalone server from a backup, or replace an ensemble member's data as described in "
    + "docs/server/ensembles.md.");

/// <summary>Another process, or another server in this process, uses the directory.</summary>
internal sealed class DataDirectoryLockedException(string message) : StorageException(message);

/// <summary>The directory is inconsistent: a file is missing, is invalid or contradicts another.</summary>
internal sealed class DataDirectoryException(string message, string? damage = null) : StorageException(message)
{
    /// <inheritdoc/>
    public override string? Damage => damage;
}

/// <summary>A log file is damaged in a way that no interrupted write explains.</summary>
internal sealed class CorruptLogException(string path, long offset, string reason, string advice)
    : StorageException(Invariant($"Transaction log '{path}' is damaged at offset {offset}: {reason}. {advice}"))
{
    /// <inheritdoc/>
    public override string Damage => Invariant($"the transaction log '{Path}' is damaged at offset {Offset}: {Reason}");

    public string Path { get; } = path;

    /// <summary>The file offset of the first bad record.</summary>
    public long Offset { get; } = offset;

    public string Reason { get; } = reason;
}

/// <summary>A snapshot cannot be read.</summary>
internal sealed class CorruptSnapshotException(string path, long offset, string reason)
    : StorageException(Invariant($"Snapshot '{path}' cannot be read at offset {offset}: {reason}"))
{
    /// <inheritdoc/>
    public override string Damage => Invariant($"the snapshot '{Path}' cannot be read at offset {Offset}: {Reason}");

    public string Path { get; } = path;

    /// <summary>The offset in the uncompressed snapshot at which reading failed.</summary>
    public long Offset { get; } = offset;

    public string Reason { get; } = reason;
}
