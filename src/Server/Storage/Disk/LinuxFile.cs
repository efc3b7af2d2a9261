using Microsoft.Win32.SafeHandles;

namespace Coordination.Server.Storage;

/// <summary>A file that is accessed through Linux system calls. Used only where <see cref="NativeLinux"/> is enabled.</summary>
internal sealed unsafe class LinuxFile : IDiskFile
{
    private const int SeekEnd = 2;
    private const int OwnerReadWriteOthersRead = 0x1A4;
    private int _descriptor;
    private bool _isLocked;

    private LinuxFile(string path, int descriptor)
    {
        Path = path;
        _descriptor = descriptor;
    }

    public string Path { get; }

    public long Length
    {
        get
        {
            long length = Posix.Seek(Descriptor, 0, SeekEnd);
            return length >= 0 ? length : throw Posix.Failure("lseek", Path);
        }
    }

    public bool IsLastReference => Posix.HasNoName(Descriptor) && Posix.IsOpenOnce(Descriptor);

    private int Descriptor => _descriptor >= 0 ? _descriptor : throw new ObjectDisposedException(Path);

    public static LinuxFile Open(string path, DiskOpenMode mode)
    {
        int flags = Posix.CloseOnExec | mode switch
        {
            DiskOpenMode.Read => Posix.ReadOnly,
            DiskOpenMode.ReadWrite => Posix.ReadWrite,
            _ => Posix.ReadWrite | Posix.CreateFlag | Posix.TruncateFlag,
        };
        return OpenRegular(path, flags, (int)FilePermissions.Private);
    }

    /// <summary>Opens a regular file. It uses non-blocking mode, because the call would hang if the path were a named pipe.</summary>
    /// <exception cref="DataDirectoryException">The path is not a regular file.</exception>
    private static LinuxFile OpenRegular(string path, int flags, int mode)
    {
        LinuxFile file = new(path, OpenDescriptor(path, flags | Posix.NonBlocking, mode));
        if (Posix.IsRegular(file.Descriptor))
            return file;

        file.Dispose();
        throw new DataDirectoryException($"'{path}' is not a regular file, so the server did not create it. Move it out of the directory.");
    }

    public static void SyncDirectory(string path)
    {
        using LinuxFile directory = new(path, OpenDescriptor(path, Posix.ReadOnly | Posix.CloseOnExec, mode: 0));
        directory.Sync();
    }

    /// <summary>Opens and locks the file. Unlike an fcntl lock, this flock also excludes other handles in the same process.</summary>
    /// <exception cref="DataDirectoryException">The path is a symbolic link or another kind of special file.</exception>
    public static LinuxFile? TryLock(string path)
    {
        LinuxFile file;
        try
        {
            file = OpenRegular(path, Posix.ReadWrite | Posix.CreateFlag | Posix.CloseOnExec | Posix.NoFollow, OwnerReadWriteOthersRead);
        }
        catch (DiskException e) when (e.Errno == Posix.TooManyLinks)
        {
            throw DataDirectoryLock.SymbolicLinkError(path);
        }

        while (Posix.Lock(file.Descriptor, Posix.LockExclusive | Posix.LockNonBlocking) != 0)
        {
            if (Posix.WasInterrupted)
                continue;

            bool held = System.Runtime.InteropServices.Marshal.GetLastPInvokeError() == Posix.WouldBlock;
            DiskException failure = Posix.Failure("flock", path);
            file.Dispose();
            return held ? null : throw failure;
        }

        file._isLocked = true;
        return file;
    }

    public int Read(Span<byte> buffer, long offset)
    {
        int total = 0;
        fixed (byte* start = buffer)
        {
            while (total < buffer.Length)
            {
                nint count = Posix.PRead(Descriptor, start + total, buffer.Length - total, offset + total);
                if (count == 0)
                    break;
                if (count > 0)
                    total += (int)count;
                else if (!Posix.WasInterrupted)
                    throw Posix.Failure("pread", Path);
            }
        }

        return total;
    }

    public void Write(ReadOnlySpan<byte> bytes, long offset)
    {
        int total = 0;
        fixed (byte* start = bytes)
        {
            while (total < bytes.Length)
            {
                nint count = Posix.PWrite(Descriptor, start + total, bytes.Length - total, offset + total);
                if (count > 0)
                    total += (int)count;
                else if (count == 0 || !Posix.WasInterrupted)
                    throw Posix.Failure("pwrite", Path);
            }
        }
    }

    public void SetLength(long length)
    {
        while (Posix.Truncate(Descriptor, length) != 0)
        {
            if (!Posix.WasInterrupted)
                throw Posix.Failure("ftruncate", Path);
        }
    }

    public void CopyPermissionsFrom(string model)
    {
        using SafeFileHandle handle = new(Descriptor, ownsHandle: false);
        FilePermissions.Copy(model, handle);
    }

    // An interrupted fsync has not reported an error yet, so retrying it cannot hide lost data.
    public void SyncData()
    {
        while (Posix.SyncData(Descriptor) != 0)
        {
            if (!Posix.WasInterrupted)
                throw Posix.SyncFailure("fdatasync", Path);
        }
    }

    public void WriteOut(long offset, long length)
    {
        if (TrySyncRange(offset, length, Posix.WaitBeforeWriteWaitAfter))
            _ = Posix.Advise(Descriptor, offset, length, Posix.NotNeeded);
    }

    public void StartWriteback(long offset, long length) => _ = TrySyncRange(offset, length, Posix.WriteWithoutWaiting);

    public void Sync()
    {
        while (Posix.Sync(Descriptor) != 0)
        {
            if (!Posix.WasInterrupted)
                throw Posix.SyncFailure("fsync", Path);
        }
    }

    public void Dispose()
    {
        int descriptor = Interlocked.Exchange(ref _descriptor, -1);
        if (descriptor < 0)
            return;

        // Unlock explicitly: a starting child process briefly holds a copy of every descriptor, which would keep the lock alive.
        if (_isLocked)
            _ = Posix.Lock(descriptor, Posix.Unlock);
        _ = Posix.Close(descriptor);
    }

    private bool TrySyncRange(long offset, long length, uint flags)
    {
        while (Posix.SyncRange(Descriptor, offset, length, flags) != 0)
        {
            if (Posix.WasInterrupted)
                continue;

            // An unsupported or forbidden call wrote nothing and can be ignored. Any other error is a disk error and must throw: the kernel
            // reports it only once, so the next fsync would succeed.
            int errno = System.Runtime.InteropServices.Marshal.GetLastPInvokeError();
            if (errno is Posix.NotImplemented or Posix.InvalidArgument or Posix.NotSupported or Posix.IllegalSeek or Posix.NotPermitted)
                return false;
            throw Posix.SyncFailure("sync_file_range", Path);
        }

        return true;
    }

    private static int OpenDescriptor(string path, int flags, int mode)
    {
        while (true)
        {
            int descriptor = Posix.Open(path, flags, mode);
            if (descriptor >= 0)
                return descriptor;
            if (!Posix.WasInterrupted)
                throw Posix.Failure("open", path);
        }
    }
}
