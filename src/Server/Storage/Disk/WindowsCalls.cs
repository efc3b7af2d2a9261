using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Coordination.Server.Storage;

internal sealed partial class WindowsCalls : IFileSystemCalls
{
    /// <summary>FILE_FLAG_BACKUP_SEMANTICS, which is required to open a directory. .NET accepts it but has no name for it.</summary>
    private const FileOptions BackupSemantics = (FileOptions)0x02000000;

    private const FileShare ShareAll = FileShare.ReadWrite | FileShare.Delete;
    private const int InvalidFunction = 1;
    private const int AccessDenied = 5;
    private const int NotSupported = 50;
    private const int InvalidParameter = 87;

    public bool SyncNeedsWriteAccess => true;

    public void Sync(SafeFileHandle file, string path)
    {
        if (!FlushFileBuffers(file))
            throw Posix.SyncFailure("FlushFileBuffers", path);
    }

    // Flush explicitly, because NTFS does not make a rename durable. If a crash undid the rename of a new log file, recovery would find the
    // temporary name and delete the log as unfinished.
    public void SyncDirectory(string path)
    {
        SafeFileHandle directory;
        try
        {
            directory = File.OpenHandle(path, FileMode.Open, FileAccess.Write, ShareAll, BackupSemantics);
        }
        catch (Exception error) when (IsTransient(error))
        {
            // Skip the flush. Windows lets a user create the data directory in a parent, such as C:\, without write access to that parent.
            return;
        }

        using (directory)
        {
            // Some file systems, such as network shares, cannot flush a directory.
            if (!FlushFileBuffers(directory)
                && Marshal.GetLastPInvokeError() is not (InvalidFunction or AccessDenied or NotSupported or InvalidParameter))
            {
                throw Posix.SyncFailure("FlushFileBuffers", path);
            }
        }
    }

    // Call Win32 directly: DriveInfo rejects \\?\ and UNC paths, and reports the wrong volume for one that is mounted in a folder.
    public DiskSpace Space(string directory)
    {
        string path = Path.GetFullPath(directory);
        if (!Path.EndsInDirectorySeparator(path))
            path += '\\';
        return GetDiskFreeSpaceEx(Extended(path), out long free, out long total, out _)
            ? new DiskSpace(free, total)
            : throw Posix.Failure("GetDiskFreeSpaceEx", directory);
    }

    // The sharing mode acts as the lock: other handles can read the process ID but cannot open the file for writing.
    public IDiskFile? TryLock(string path)
    {
        try
        {
            return new PortableFile(path, File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.Read), this);
        }
        catch (IOException error) when (DiskErrors.IsLocked(error.HResult, ErrorNumbering.Windows))
        {
            return null;
        }
    }

    public SafeFileHandle OpenLockFile(string path) => File.OpenHandle(path, FileMode.Open, FileAccess.Read, ShareAll);

    // Include "access denied", because Windows reports that, not a sharing violation, when a rename would replace an open file.
    public bool IsTransient(Exception error) =>
        error is UnauthorizedAccessException || DiskErrors.IsLocked(error.HResult, ErrorNumbering.Windows);

    /// <summary>Adds the <c>\\?\</c> prefix, which lifts the 260-character limit on paths. The .NET file APIs add it themselves.</summary>
    private static string Extended(string path) => path switch
    {
        { Length: < 248 } or ['\\', '\\', '?' or '.', ..] => path,
        ['\\', '\\', ..] => @"\\?\UNC\" + path[2..],
        _ => @"\\?\" + path,
    };

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);

    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpaceEx(string directory, out long freeForCaller, out long total, out long free);
}
