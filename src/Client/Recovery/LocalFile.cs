using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Security.AccessControl;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;

namespace Coordination.Client;

/// <summary>Opens files with an exclusive lock, and identifies them. Every method throws if the system cannot give a certain answer.</summary>
internal static partial class LocalFile
{
    private const int ExclusiveWithoutWaiting = 2 | 4;
    private const int EmptyPath = 0x1000;
    private const uint HasInode = 0x100;
    private const uint HasBirthTime = 0x800;
    private const int FileIdInfo = 18;
    private const int FileIdInfoSize = 24;
    private const int TimeOfDayInformation = 3;

    // ERROR_SHARING_VIOLATION on Windows, and EWOULDBLOCK elsewhere.
    private static int IsLockedError => OperatingSystem.IsWindows() ? unchecked((int)0x80070020) : OperatingSystem.IsLinux() ? 11 : 35;

    /// <summary>Creates a locked, unbuffered file that only this user can read.</summary>
    public static FileStream CreatePrivate(string path)
    {
        if (!OperatingSystem.IsWindows())
        {
            return new(path, new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.ReadWrite,
                Share = FileShare.None,
                BufferSize = 0,
                UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            });
        }

        using var user = WindowsIdentity.GetCurrent();
        var security = new FileSecurity();
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        security.AddAccessRule(new(user.User!, FileSystemRights.FullControl, AccessControlType.Allow));
        return new FileInfo(path).Create(FileMode.CreateNew, FileSystemRights.Modify, FileShare.None, bufferSize: 1, FileOptions.None, security);
    }

    /// <summary>Opens and locks a file. Returns null if it is already locked.</summary>
    public static FileStream? TryOpen(string path)
    {
        try
        {
            return new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None, bufferSize: 0);
        }
        catch (IOException e) when (e.HResult == IsLockedError)
        {
            return null;
        }
    }

    /// <summary>Checks that the lock excludes others. On Unix, .NET opens a file even if locking is unsupported or turned off.</summary>
    public static void VerifyLock(FileStream file, string path)
    {
        // A file server drops the locks of a live machine that it cannot reach.
        if (new DriveInfo(path).DriveType == DriveType.Network)
            throw new IOException("It is on a network file system. Choose a local directory.");

        using FileStream? second = TryOpen(path);
        if (second is not null || (!OperatingSystem.IsWindows() && Flock(file.SafeFileHandle, ExclusiveWithoutWaiting) != 0))
            throw new IOException("File locks do not work there. Choose a local directory, and do not set DOTNET_SYSTEM_IO_DISABLEFILELOCKING.");
    }

    /// <summary>Returns the file's device and number, which a copy does not share. Unix reuses numbers, so the birth time is added there.</summary>
    public static byte[] IdentityOf(SafeFileHandle file)
    {
        Span<byte> status = stackalloc byte[256];
        status.Clear();
        if (OperatingSystem.IsWindows())
        {
            Require(GetFileInformationByHandleEx(file, FileIdInfo, status, FileIdInfoSize) != 0);
            return [.. status[..FileIdInfoSize]];
        }

        if (OperatingSystem.IsMacOS())
        {
            Require((RuntimeInformation.ProcessArchitecture == Architecture.X64 ? FstatIntel(file, status) : Fstat(file, status)) == 0);
            return [.. status[..4], .. status[8..16], .. status[80..96]];
        }

        Require(Statx(file, "", EmptyPath, HasInode | HasBirthTime, status) == 0);
        if ((BitConverter.ToUInt32(status) & HasInode) == 0)
            throw new IOException("Its file system has no inode numbers. Choose another directory.");
        return [.. status[136..144], .. status[32..40], .. status[80..92]];
    }

    /// <summary>Identifies the running kernel, which is the scope of file locks and file numbers.</summary>
    public static string BootId()
    {
        Span<byte> value = stackalloc byte[48];
        value.Clear();
        if (OperatingSystem.IsWindows())
        {
            if (NtQuerySystemInformation(TimeOfDayInformation, value, value.Length, out _) != 0)
                throw new IOException("Windows did not report its boot time.");

            // Setting the clock moves the boot time and its bias by the same amount.
            return Invariant($"{Environment.MachineName} {BitConverter.ToInt64(value) - BitConverter.ToInt64(value[32..])}");
        }

        if (!OperatingSystem.IsMacOS())
            return Guid.Parse(File.ReadAllText("/proc/sys/kernel/random/boot_id")).ToString();

        nint length = value.Length;
        Require(Sysctl("kern.bootsessionuuid", value, ref length, 0, 0) == 0);
        return Convert.ToHexString(value);
    }

    private static void Require(bool succeeded)
    {
        if (!succeeded)
            throw new Win32Exception(Marshal.GetLastPInvokeError());
    }

    [LibraryImport("libc", EntryPoint = "flock")]
    private static partial int Flock(SafeFileHandle file, int operation);

    [LibraryImport("libc", EntryPoint = "statx", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Statx(SafeFileHandle file, string path, int flags, uint mask, Span<byte> status);

    [LibraryImport("libc", EntryPoint = "fstat", SetLastError = true)]
    private static partial int Fstat(SafeFileHandle file, Span<byte> status);

    [LibraryImport("libc", EntryPoint = "fstat$INODE64", SetLastError = true)]
    private static partial int FstatIntel(SafeFileHandle file, Span<byte> status);

    [LibraryImport("libc", EntryPoint = "sysctlbyname", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Sysctl(string name, Span<byte> value, ref nint length, nint newValue, nint newLength);

    [LibraryImport("kernel32", SetLastError = true)]
    private static partial int GetFileInformationByHandleEx(SafeFileHandle file, int kind, Span<byte> information, int length);

    [LibraryImport("ntdll")]
    private static partial int NtQuerySystemInformation(int kind, Span<byte> information, int length, out int written);
}
