using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Coordination.Bench.Targets;

/// <summary>
/// Publishes the server as one Native AOT executable, as users install it (docs/server/running.md). The JIT build compiles during startup, which
/// noticeably slows three servers on two cores.
/// </summary>
internal static class PublishedServer
{
    /// <summary>Publishes the server incrementally into <c>bench/bin</c>.</summary>
    /// <returns>
    /// The path of the executable, or null if publishing failed, for example because the compiler's package is unavailable.
    /// </returns>
    public static string? Publish(string repositoryRoot)
    {
        string artifacts = Path.Combine(repositoryRoot, "bench", "bin", "published");
        string output = Path.Combine(artifacts, "server");
        var info = new ProcessStartInfo("dotnet")
        {
            ArgumentList =
            {
                "publish", Path.Combine(repositoryRoot, "src", "Server"), "--configuration", "Release",
                "--runtime", RuntimeInformation.RuntimeIdentifier, "--artifacts-path", artifacts, "--output", output,
            },
            WorkingDirectory = repositoryRoot,
            UseShellExecute = false,
            RedirectStandardOutput = true,
        };
        using Process publish = Process.Start(info) ?? throw new InvalidOperationException("dotnet did not start.");
        string publishLog = publish.StandardOutput.ReadToEnd();
        publish.WaitForExit();
        if (publish.ExitCode == 0)
            return Path.Combine(output, "Coordination.Server");

        Console.Error.WriteLine($"Could not publish the server with Native AOT. Measuring the JIT build instead. Output:\n{publishLog}");
        return null;
    }
}
