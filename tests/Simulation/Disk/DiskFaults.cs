using Coordination.Server.Storage;

namespace Coordination.Simulation.Disk;

/// <summary>Creates failures with this operating system's error numbers, which the server interprets.</summary>
internal static class DiskFaults
{
    public static DiskException Full(string call, string path) => new(call, path, OperatingSystem.IsWindows() ? 112 : 28, "No space left on device");

    public static DiskException Denied(string call, string path) => new(call, path, OperatingSystem.IsWindows() ? 5 : 13, "Permission denied");
}
