using System.Net;
using System.Runtime.InteropServices;
using Coordination.Server.Diagnostics;

namespace Coordination.Server.Admin;

/// <summary>The command <c>envi</c>, which describes the process and its host. It uses a JVM's keys, because tools expect them.</summary>
internal static class EnviCommand
{
    private const string KernelRelease = "/proc/sys/kernel/osrelease";
    private const string NotAvailable = "<NA>";

    public static string Write() => $"Environment:\n{string.Concat(Properties().Select(static pair => $"{pair.Name}={pair.Value}\n"))}";

    public static IEnumerable<(string Name, object? Value)> Properties() =>
    [
        ("zookeeper.version", ServerVersion.Full),
        ("host.name", Dns.GetHostName()),
        ("java.version", NotAvailable),
        ("java.vendor", NotAvailable),
        ("java.home", NotAvailable),
        ("java.class.path", NotAvailable),
        ("java.library.path", NotAvailable),
        ("java.io.tmpdir", Path.TrimEndingDirectorySeparator(Path.GetTempPath())),
        ("java.compiler", NotAvailable),
        ("os.name", OperatingSystem.IsLinux() ? "Linux" : OperatingSystem.IsWindows() ? "Windows" : "Mac OS X"),
        ("os.arch", Architecture),
        ("os.version", File.Exists(KernelRelease) ? File.ReadAllText(KernelRelease).Trim() : Environment.OSVersion.Version.ToString()),
        ("user.name", Environment.UserName),
        ("user.home", Environment.GetFolderPath(Environment.SpecialFolder.UserProfile)),
        ("user.dir", CurrentDirectory()),
        ("os.memory.free", Invariant($"{(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes - GC.GetTotalMemory(false)) >> 20}MB")),
        ("os.memory.max", Invariant($"{GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >> 20}MB")),
        ("os.memory.total", Invariant($"{GC.GetTotalMemory(false) >> 20}MB")),
    ];

    private static string Architecture => RuntimeInformation.OSArchitecture switch
    {
        System.Runtime.InteropServices.Architecture.X64 => "amd64",
        System.Runtime.InteropServices.Architecture.Arm64 => "aarch64",
        var other => other.ToString().ToLowerInvariant(),
    };

    /// <summary>Returns the working directory, or a placeholder if the directory has been deleted since the server started.</summary>
    private static string CurrentDirectory()
    {
        try
        {
            return Environment.CurrentDirectory;
        }
        catch (IOException)
        {
            return NotAvailable;
        }
    }
}
