using System.Runtime.InteropServices;

namespace Coordination.Server.Network;

/// <summary>
/// Limits connections to what the process's file descriptors allow. If sockets took every descriptor, the server could not open its next
/// log file or snapshot, so clients could stop it just by connecting.
/// </summary>
internal static partial class DescriptorLimit
{
    /// <summary>The number of extra connections allowed above the limit, only for four-letter commands.</summary>
    public const int Probes = 16;

    private const int OpenFiles = 7;

    /// <summary>The fewest descriptors kept from clients: 64 for <see cref="DescriptorReserve"/>, 128 for files and .NET.</summary>
    private const int MinReserve = 192;
    private const int LargestReserve = 1024;

    /// <summary>Descriptors for HTTP connections, and for Kestrel's assemblies when the server is not compiled ahead of time.</summary>
    private const int HttpReserve = 192;

    /// <summary>Raises the soft descriptor limit to the hard limit, and returns the number of connections that it allows.</summary>
    /// <param name="configured">The configured limit, or 0 for none. The result does not exceed it.</param>
    /// <param name="servesHttp">Whether the AdminServer or the Prometheus port is open.</param>
    /// <returns>The limit, or 0 if there is none.</returns>
    public static int Within(int configured, bool servesHttp = false)
    {
        // Skip 32-bit Linux, where the layout of getrlimit's struct depends on the C library.
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess || getrlimit(OpenFiles, out Limits limits) != 0)
            return configured;

        // Raise the soft limit. CoreCLR does so at startup, but Native AOT would keep the shell's usual limit of 1024.
        Limits raised = new(limits.Largest, limits.Largest);
        if (limits.Current < limits.Largest && setrlimit(OpenFiles, raised) == 0)
            limits = raised;
        if (limits.Current > int.MaxValue)
            return configured;

        int possible = Possible((int)limits.Current, servesHttp);
        return configured == 0 ? possible : Math.Min(configured, possible);
    }

    /// <summary>Returns a connection limit that leaves enough descriptors for files, four-letter commands and other uses.</summary>
    public static int Possible(int descriptors, bool servesHttp = false)
    {
        int reserve = Math.Clamp(descriptors / 16, MinReserve, LargestReserve) + (servesHttp ? HttpReserve : 0);
        return Math.Max(1, Math.Max(descriptors / 4, descriptors - reserve) - Probes);
    }

    [LibraryImport("libc")]
    private static partial int getrlimit(int resource, out Limits limits);

    [LibraryImport("libc")]
    private static partial int setrlimit(int resource, in Limits limits);

    [StructLayout(LayoutKind.Sequential)]
    private readonly struct Limits(ulong current, ulong largest)
    {
        public readonly ulong Current = current;
        public readonly ulong Largest = largest;
    }
}
