namespace Coordination.Server.Storage;

/// <summary>A family of operating systems that share error numbers.</summary>
internal enum ErrorNumbering
{
    Linux,

    /// <summary>macOS and FreeBSD.</summary>
    Bsd,

    Windows,
}

/// <summary>
/// Interprets the error number of a file operation. The number comes from a system call or from <see cref="Exception.HResult"/>, where
/// .NET stores the errno on Unix and the Win32 code, wrapped in an HRESULT, on Windows.
/// </summary>
internal static class DiskErrors
{
    private const int BsdWouldBlock = 35;
    private const int BsdQuotaExceeded = 69;
    private const int Win32AccessDenied = 5;
    private const int Win32WriteProtect = 19;
    private const int Win32SharingViolation = 32;
    private const int Win32LockViolation = 33;
    private const int Win32HandleDiskFull = 39;
    private const int Win32DiskFull = 112;
    private const int Win32DiskQuotaExceeded = 1295;
    private const uint Win32Facility = 0x8007;

    public static ErrorNumbering Local =>
        OperatingSystem.IsWindows() ? ErrorNumbering.Windows
        : OperatingSystem.IsLinux() || OperatingSystem.IsAndroid() ? ErrorNumbering.Linux
        : ErrorNumbering.Bsd;

    /// <summary>Whether permissions or a read-only file system prevented the operation.</summary>
    public static bool IsDenied(int error, ErrorNumbering numbering) => numbering == ErrorNumbering.Windows
        ? Win32(error) is Win32AccessDenied or Win32WriteProtect
        : error is Posix.NotPermitted or Posix.AccessDenied or Posix.ReadOnlyFileSystem;

    /// <summary>Whether the disk is full or a quota is exceeded.</summary>
    public static bool IsFull(int error, ErrorNumbering numbering) => numbering switch
    {
        ErrorNumbering.Windows => Win32(error) is Win32HandleDiskFull or Win32DiskFull or Win32DiskQuotaExceeded,
        ErrorNumbering.Bsd => error is Posix.NoSpace or BsdQuotaExceeded,
        _ => error is Posix.NoSpace or Posix.QuotaExceeded,
    };

    /// <summary>Whether another handle has the file locked.</summary>
    public static bool IsLocked(int error, ErrorNumbering numbering) => numbering switch
    {
        ErrorNumbering.Windows => Win32(error) is Win32SharingViolation or Win32LockViolation,
        ErrorNumbering.Bsd => error == BsdWouldBlock,
        _ => error == Posix.WouldBlock,
    };

    /// <summary>Whether an exception means that a file operation failed. .NET reports EFBIG as an argument exception.</summary>
    public static bool IsFileFailure(Exception error) => error is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException;

    private static int Win32(int error) => (uint)error >> 16 == Win32Facility ? error & 0xFFFF : error;
}
