using System.Runtime.InteropServices;

namespace Coordination.Server.Storage;

/// <summary>A device number and an inode number, which together identify a file for as long as it exists.</summary>
[StructLayout(LayoutKind.Auto)]
internal readonly record struct FileIdentity(ulong Device, ulong Inode);

/// <summary>
/// Linux system calls and constants, valid where <see cref="NativeLinux"/> is enabled. <see cref="UnixCalls"/> uses the few that are the
/// same on every Unix. The server calls them directly because .NET's flush methods report success when fsync fails, and so that its
/// messages about fatal errors can include the errno.
/// </summary>
internal static partial class Posix
{
    public const int ReadOnly = 0;
    public const int ReadWrite = 2;
    public const int CreateFlag = 0x40;
    public const int TruncateFlag = 0x200;
    public const int NonBlocking = 0x800;
    public const int CloseOnExec = 0x80000;
    public const int PathOnly = 0x200000;
    public const int TooManyLinks = 40;
    public const int LockExclusive = 2;
    public const int LockNonBlocking = 4;
    public const int Unlock = 8;
    public const int NotPermitted = 1;
    public const int Interrupted = 4;
    public const int WouldBlock = 11;
    public const int AccessDenied = 13;
    public const int InvalidArgument = 22;
    public const int NoSpace = 28;
    public const int IllegalSeek = 29;
    public const int ReadOnlyFileSystem = 30;
    public const int NotImplemented = 38;
    public const int NotSupported = 95;
    public const int QuotaExceeded = 122;
    public const uint WriteWithoutWaiting = 2;
    public const uint WaitBeforeWriteWaitAfter = 7;
    public const int NotNeeded = 4;
    private const string Library = "libc";
    private const int EmptyPath = 0x1000;
    private const uint WantsType = 1;
    private const uint WantsLinks = 4;
    private const uint WantsOwner = 0x18;
    private const uint WantsInode = 0x100;
    private const int WorkingDirectory = -100;
    private const int NoEntry = 2;
    private const int NotDirectory = 20;
    private const int StatusSize = 256;
    private const int LinksOffset = 16;
    private const int UserOffset = 20;
    private const int GroupOffset = 24;
    private const int ModeOffset = 28;
    private const int InodeOffset = 32;
    private const int DeviceOffset = 136;
    private const int TypeMask = 0xF000;
    private const int RegularType = 0x8000;
    private const int AllFilesOffset = 40;
    private const int FreeFilesOffset = 56;
    private const int SetLease = 1024;
    private const int WriteLease = 1;
    private const int NoLease = 2;
    private const int SeekCurrent = 1;

    private static bool LacksStatx { get; set; }

    /// <summary>O_NOFOLLOW, the only flag here that differs between the supported architectures.</summary>
    public static int NoFollow { get; } = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 0x8000 : 0x20000;

    [LibraryImport(Library, EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Open(string path, int flags, int mode);

    /// <summary>Calls open without its variadic mode argument, because Apple silicon passes variadic arguments differently.</summary>
    [LibraryImport(Library, EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Open(string path, int flags);

    [LibraryImport(Library, EntryPoint = "close", SetLastError = true)]
    public static partial int Close(int descriptor);

    [LibraryImport(Library, EntryPoint = "pread", SetLastError = true)]
    public static unsafe partial nint PRead(int descriptor, byte* buffer, nint count, long offset);

    [LibraryImport(Library, EntryPoint = "pwrite", SetLastError = true)]
    public static unsafe partial nint PWrite(int descriptor, byte* buffer, nint count, long offset);

    [LibraryImport(Library, EntryPoint = "lseek", SetLastError = true)]
    public static partial long Seek(int descriptor, long offset, int whence);

    [LibraryImport(Library, EntryPoint = "ftruncate", SetLastError = true)]
    public static partial int Truncate(int descriptor, long length);

    [LibraryImport(Library, EntryPoint = "fdatasync", SetLastError = true)]
    public static partial int SyncData(int descriptor);

    [LibraryImport(Library, EntryPoint = "fsync", SetLastError = true)]
    public static partial int Sync(int descriptor);

    [LibraryImport(Library, EntryPoint = "sync_file_range", SetLastError = true)]
    public static partial int SyncRange(int descriptor, long offset, long length, uint flags);

    [LibraryImport(Library, EntryPoint = "posix_fadvise")]
    public static partial int Advise(int descriptor, long offset, long length, int advice);

    [LibraryImport(Library, EntryPoint = "fcntl", SetLastError = true)]
    public static partial int Control(int descriptor, int command);

    [LibraryImport(Library, EntryPoint = "fcntl", SetLastError = true)]
    private static partial int Control(int descriptor, int command, int argument);

    [LibraryImport(Library, EntryPoint = "flock", SetLastError = true)]
    public static partial int Lock(int descriptor, int operation);

    [LibraryImport(Library, EntryPoint = "rename", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Rename(string from, string to);

    [LibraryImport(Library, EntryPoint = "unlink", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int Unlink(string path);

    [LibraryImport(Library, EntryPoint = "fchown")]
    public static partial int ChangeOwner(int descriptor, uint user, uint group);

    /// <summary>Changes the owner of a path, without following a symbolic link.</summary>
    [LibraryImport(Library, EntryPoint = "lchown", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int ChangeOwner(string path, uint user, uint group);

    [LibraryImport(Library, EntryPoint = "getegid")]
    private static partial uint EffectiveGroup();

    [LibraryImport(Library, EntryPoint = "getgroups")]
    private static partial int SupplementaryGroups(int capacity, Span<uint> groups);

    [LibraryImport(Library, EntryPoint = "statx", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int Status(int directory, string path, int flags, uint mask, byte* status);

    [LibraryImport(Library, EntryPoint = "statvfs", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int FileSystemStatus(string path, byte* status);

    /// <summary>
    /// Returns how many more files an unprivileged process can create, or <see cref="long.MaxValue"/> on a file system that does not count
    /// them, such as btrfs.
    /// </summary>
    public static unsafe long FreeFiles(string path)
    {
        byte* status = stackalloc byte[StatusSize];
        return FileSystemStatus(path, status) == 0 && *(ulong*)(status + AllFilesOffset) > 0
            ? (long)Math.Min(*(ulong*)(status + FreeFilesOffset), long.MaxValue)
            : long.MaxValue;
    }

    /// <summary>Whether a descriptor refers to a regular file. Without statx, tests for seekability, which pipes lack.</summary>
    public static unsafe bool IsRegular(int descriptor)
    {
        byte* status = stackalloc byte[StatusSize];
        return TryGetStatus(descriptor, WantsType, status)
            ? (*(ushort*)(status + ModeOffset) & TypeMask) == RegularType
            : Seek(descriptor, 0, SeekCurrent) >= 0;
    }

    /// <summary>Whether every link to an open file has been removed. False if unknown.</summary>
    public static unsafe bool HasNoName(int descriptor)
    {
        byte* status = stackalloc byte[StatusSize];
        return TryGetStatus(descriptor, WantsLinks, status) && *(uint*)(status + LinksOffset) == 0;
    }

    /// <summary>Returns the owner of the file that a path names, or null if it is unknown, as it is on systems without statx.</summary>
    public static unsafe (uint User, uint Group)? OwnerOf(string path)
    {
        byte* status = stackalloc byte[StatusSize];
        return OperatingSystem.IsLinux() && TryGetStatus(WorkingDirectory, WantsOwner, status, path)
            ? (*(uint*)(status + UserOffset), *(uint*)(status + GroupOffset))
            : null;
    }

    /// <summary>Whether a group is the primary group of this process or one of its supplementary groups.</summary>
    public static bool IsInGroup(uint group)
    {
        uint[] groups = new uint[Math.Max(0, SupplementaryGroups(0, []))];
        return group == EffectiveGroup() || (SupplementaryGroups(groups.Length, groups) == groups.Length && groups.Contains(group));
    }

    /// <summary>Returns the identity of an open file, or null without statx.</summary>
    public static unsafe FileIdentity? IdentityOf(int descriptor)
    {
        byte* status = stackalloc byte[StatusSize];
        return TryGetStatus(descriptor, WantsInode, status) ? IdentityIn(status) : null;
    }

    /// <summary>
    /// Returns the identity of the file at a path, or null if no file is there. Requires statx. It does not request timestamps, because
    /// once they have been read, Linux updates them on more of the later writes.
    /// </summary>
    /// <exception cref="DiskException">The call failed.</exception>
    public static unsafe FileIdentity? IdentityOf(string path)
    {
        byte* status = stackalloc byte[StatusSize];
        while (Status(WorkingDirectory, path, 0, WantsInode, status) != 0)
        {
            if (!WasInterrupted)
                return Marshal.GetLastPInvokeError() is NoEntry or NotDirectory ? null : throw Failure("statx", path);
        }

        return IdentityIn(status);
    }

    /// <summary>
    /// Whether this is the file's only open descriptor in any process. It tests this by requesting a write lease, which the kernel grants
    /// only in that case. The lease is released at once, because another open would break it and signal this process. False if leases are
    /// unsupported.
    /// </summary>
    public static bool IsOpenOnce(int descriptor)
    {
        if (Control(descriptor, SetLease, WriteLease) != 0)
            return false;

        _ = Control(descriptor, SetLease, NoLease);
        return true;
    }

    /// <summary>Creates the exception for the last failed call, on any operating system.</summary>
    public static DiskException Failure(string call, string path)
    {
        int errno = Marshal.GetLastPInvokeError();
        return new DiskException(call, path, errno, Marshal.GetPInvokeErrorMessage(errno));
    }

    /// <summary>Creates the exception for the last failed sync, on any operating system.</summary>
    public static DiskSyncException SyncFailure(string call, string path)
    {
        int errno = Marshal.GetLastPInvokeError();
        return new DiskSyncException(call, path, errno, Marshal.GetPInvokeErrorMessage(errno));
    }

    /// <summary>Whether the last call was interrupted by a signal before it did anything.</summary>
    public static bool WasInterrupted => Marshal.GetLastPInvokeError() == Interrupted;

    private static unsafe FileIdentity IdentityIn(byte* status) => new(*(ulong*)(status + DeviceOffset), *(ulong*)(status + InodeOffset));

    /// <summary>Calls statx, which musl before 1.2.5 and glibc before 2.28 do not export.</summary>
    private static unsafe bool TryGetStatus(int descriptor, uint mask, byte* status, string path = "")
    {
        try
        {
            return !LacksStatx && Status(descriptor, path, EmptyPath, mask, status) == 0;
        }
        catch (EntryPointNotFoundException)
        {
            LacksStatx = true;
            return false;
        }
    }
}
