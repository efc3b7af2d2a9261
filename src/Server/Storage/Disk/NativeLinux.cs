using System.Runtime.InteropServices;

namespace Coordination.Server.Storage;

/// <summary>Decides whether the server calls Linux directly for files and sockets, or uses the portable .NET APIs.</summary>
internal static class NativeLinux
{
    /// <summary>An <see cref="AppContext"/> switch that selects the portable APIs, so that tests can run them on Linux.</summary>
    public const string PortableSwitch = "Coordination.Server.UsePortableIO";

    public static bool IsEnabled { get; } = OperatingSystem.IsLinux()
        && Supports(RuntimeInformation.ProcessArchitecture)
        && !(AppContext.TryGetSwitch(PortableSwitch, out bool isPortable) && isPortable);

    /// <summary>
    /// Whether the P/Invoke declarations are valid on an architecture. They assume a 64-bit <c>off_t</c>, little-endian structures and the
    /// kernel's generic constants. PowerPC has other constants, and s390x is big-endian.
    /// </summary>
    public static bool Supports(Architecture architecture) =>
        architecture is Architecture.X64 or Architecture.Arm64 or Architecture.RiscV64 or Architecture.LoongArch64;
}
