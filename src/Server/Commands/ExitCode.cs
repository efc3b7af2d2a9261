using System.Net.Sockets;
using Coordination.Server.Storage;

namespace Coordination.Server.Commands;

/// <summary>The exit codes of the executable. docs/server/running.md documents them.</summary>
internal static class ExitCode
{
    public const int Stopped = 0;

    public const int Unexpected = 1;

    public const int Configuration = 2;

    public const int DirectoryLocked = 3;

    /// <summary>The data is damaged or incomplete.</summary>
    public const int DataRefused = 4;

    public const int AddressRefused = 5;

    public const int DiskFailed = 10;

    public static int Of(Exception reason) => reason switch
    {
        ServerConfigurationException or PathDeniedException => Configuration,
        DataDirectoryLockedException => DirectoryLocked,
        DataDirectoryException or CorruptLogException or CorruptSnapshotException => DataRefused,
        DiskException => DiskFailed,
        StorageException => DataRefused,
        _ when reason.GetBaseException() is SocketException => AddressRefused,
        _ => Unexpected,
    };
}
