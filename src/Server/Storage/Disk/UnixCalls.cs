using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Coordination.Server.Storage;

/// <summary>
/// The Unix-specific parts of the portable disk, for macOS and for Linux without <see cref="NativeLinux"/>. These calls pass only
/// descriptors, paths and constants that are the same on all of these systems: no file offsets, structures or variadic arguments.
/// </summary>
internal sealed class UnixCalls : IFileSystemCalls
{
    private const int MacFullFsync = 51;
    private const int InputOutputError = 5;

    public bool SyncNeedsWriteAccess => false;

    // RandomAccess.FlushToDisk cannot be used: it reports success when fsync fails.
    public void Sync(SafeFileHandle file, string path)
    {
        int descriptor = Descriptor(file);
        if (OperatingSystem.IsMacOS() && TryFullSync(descriptor, path))
            return;

        while (Posix.Sync(descriptor) != 0)
        {
            if (!Posix.WasInterrupted)
                throw Posix.SyncFailure("fsync", path);
        }
    }

    public void SyncDirectory(string path)
    {
        using SafeFileHandle directory = OpenReadOnly(path);
        Sync(directory, path);
    }

    public DiskSpace Space(string directory)
    {
        DriveInfo drive = new(Path.GetFullPath(directory));
        return new DiskSpace(drive.AvailableFreeSpace, drive.TotalSize);
    }

    /// <summary>Takes the same exclusive <c>flock</c> as <see cref="LinuxFile.TryLock"/>, so the two locks are compatible.</summary>
    public IDiskFile? TryLock(string path)
    {
        SafeFileHandle handle;
        try
        {
            // FileShare.None takes an exclusive flock. Every other sharing mode takes a shared one.
            handle = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException error) when (DiskErrors.IsLocked(error.HResult, DiskErrors.Local))
        {
            return null;
        }

        // Call flock explicitly too, because .NET ignores other flock errors and skips the call if System.IO.DisableFileLocking is set.
        while (Posix.Lock(Descriptor(handle), Posix.LockExclusive | Posix.LockNonBlocking) != 0)
        {
            if (Posix.WasInterrupted)
                continue;

            DiskException failure = Posix.Failure("flock", path);
            handle.Dispose();
            return DiskErrors.IsLocked(failure.Errno, DiskErrors.Local) ? null : throw failure;
        }

        return new PortableFile(path, handle, this);
    }

    // File.OpenHandle cannot be used: it takes a shared flock, which fails while a server holds the exclusive lock.
    public SafeFileHandle OpenLockFile(string path) => OpenReadOnly(path);

    public bool IsTransient(Exception error) => false;

    /// <summary>Flushes a file with F_FULLFSYNC. On macOS, a plain fsync leaves the data in the drive's cache.</summary>
    /// <returns>False if the file system, such as a network share, does not support F_FULLFSYNC.</returns>
    private static bool TryFullSync(int descriptor, string path)
    {
        while (Posix.Control(descriptor, MacFullFsync) == -1)
        {
            // File systems without F_FULLFSYNC report various errors, and the caller then falls back to fsync. An I/O error or a full disk
            // must throw instead, because that fsync could report success for lost data.
            int error = Marshal.GetLastPInvokeError();
            if (error == InputOutputError || DiskErrors.IsFull(error, ErrorNumbering.Bsd))
                throw Posix.SyncFailure("fcntl(F_FULLFSYNC)", path);
            if (error != Posix.Interrupted)
                return false;
        }

        return true;
    }

    private static SafeFileHandle OpenReadOnly(string path)
    {
        while (true)
        {
            int descriptor = Posix.Open(path, Posix.ReadOnly);
            if (descriptor >= 0)
                return new SafeFileHandle(descriptor, ownsHandle: true);
            if (!Posix.WasInterrupted)
                throw Posix.Failure("open", path);
        }
    }

    private static int Descriptor(SafeFileHandle file)
    {
        // The number of a closed descriptor may already belong to another file.
        ObjectDisposedException.ThrowIf(file.IsClosed, file);
        return (int)file.DangerousGetHandle();
    }
}
