using Microsoft.Win32.SafeHandles;

namespace Coordination.Server.Storage;

/// <summary>The file operations that differ between Windows and Unix when <see cref="PhysicalDisk"/> uses the .NET file APIs.</summary>
internal interface IFileSystemCalls
{
    /// <summary>Whether <see cref="Sync"/> rejects a handle that was opened read-only.</summary>
    bool SyncNeedsWriteAccess { get; }

    /// <inheritdoc cref="IDiskFile.Sync"/>
    void Sync(SafeFileHandle file, string path);

    /// <inheritdoc cref="IDisk.SyncDirectory"/>
    void SyncDirectory(string path);

    /// <inheritdoc cref="IDisk.Space"/>
    DiskSpace Space(string directory);

    /// <summary>Opens or creates a lock file and locks it until the result is disposed.</summary>
    /// <returns>Null if the file is already locked, by this process or another.</returns>
    IDiskFile? TryLock(string path);

    /// <summary>Opens a lock file for reading, without taking or waiting for any lock.</summary>
    SafeFileHandle OpenLockFile(string path);

    /// <summary>Whether a rename or delete may have failed only because another program has the file open.</summary>
    bool IsTransient(Exception error);
}
