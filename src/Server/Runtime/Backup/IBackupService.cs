namespace Coordination.Server.Runtime.Backup;

/// <summary>Takes and restores snapshots of a running server. Any thread can call it. The caller checks authorization.</summary>
internal interface IBackupService
{
    /// <summary>Takes a snapshot in Apache ZooKeeper's format. The caller disposes of the result.</summary>
    /// <exception cref="BackupException">The server cannot take a snapshot now.</exception>
    Task<BackupSnapshot> TakeSnapshotAsync(CancellationToken cancellationToken);

    /// <summary>Durably replaces the data of a standalone server with a snapshot.</summary>
    /// <param name="snapshot">The snapshot file. It is read asynchronously, once, and need not be seekable.</param>
    /// <param name="cancellationToken">Cancels the restore until the snapshot has been read and validated.</param>
    /// <returns>The server's last zxid after the restore.</returns>
    /// <exception cref="BackupException">The restore was refused and nothing has changed, or the server ended meanwhile.</exception>
    Task<long> RestoreAsync(Stream snapshot, CancellationToken cancellationToken);
}

/// <summary>A complete snapshot file, with its last zxid, its size in bytes and a stream that is positioned at its start.</summary>
internal sealed record BackupSnapshot(long Zxid, long Length, Stream Content) : IDisposable
{
    public Action? Closed { get; init; }

    /// <inheritdoc/>
    public void Dispose()
    {
        Content.Dispose();
        Closed?.Invoke();
    }
}

/// <summary>Why a snapshot or a restore was refused.</summary>
internal enum BackupFailure
{
    /// <summary>The file to restore is truncated, damaged, too large or not a snapshot.</summary>
    InvalidSnapshot,

    /// <summary>The server is an ensemble member, and a restore would make it diverge from the other members.</summary>
    EnsembleMember,

    /// <summary>The requested restore point is outside the history that the snapshots and logs cover.</summary>
    OutsideHistory,

    /// <summary>Another snapshot or restore command is running.</summary>
    Busy,

    /// <summary>The server is not serving, or its disk failed or is full.</summary>
    Unavailable,
}

/// <summary>A snapshot or a restore was refused. The message is meant for the operator.</summary>
internal sealed class BackupException(BackupFailure failure, string message, Exception? innerException = null)
    : Exception(message, innerException)
{
    public BackupFailure Failure => failure;
}
