using System.Net.Sockets;
using Coordination.Server.Storage;

namespace Coordination.Server.Commands;

/// <summary>The exit codes of the executable. docs/server/running.md documents them.</summary>
internal static class ExitCode
{
    public const int Stopped = 0;

    /// <summary>An unexpected error. The log has the details.</summary>
    public const int Unexpected = 1;

    public const int Configuration = 2;

    /// <summary>Another process uses the data directory.</summary>
    public const int DirectoryLocked = 3;

    /// <summary>The data is damaged or incomplete.</summary>
    public const int DataRefused = 4;

    /// <summary>The server cannot listen on its address.</summary>
    public const int AddressRefused = 5;

    /// <summary>The disk failed while serving or starting.</summary>
    public const int DiskFailed = 10;

    public static int Of(Exception reason) => reason switch
    {
        ServerConfigurationException => Configuration,
        DataDirectoryLockedException => DirectoryLocked,
        DataDirectoryException or CorruptLogException or CorruptSnapshotException => DataRefused,
        DiskException => DiskFailed,
        StorageException => DataRefused,
        SocketException or IOException { InnerException: SocketException } => AddressRefused,
        IOException { InnerException: { } inner } when IsAddressInUse(inner) => AddressRefused,
        InvalidOperationException when IsAddressInUse(reason) => AddressRefused,
        _ => Unexpected,
    };

    // Compares the exception's type name, because a process that is out of file descriptors cannot load the type's assembly.
    private static bool IsAddressInUse(Exception reason) =>
        reason.GetType().FullName == "Microsoft.AspNetCore.Connections.AddressInUseException";
}
