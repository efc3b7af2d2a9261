using Coordination.Platform.Tests;
using Coordination.Testing;

[assembly: AssemblyFixture(typeof(Launcher))]

namespace Coordination.Platform.Tests;

/// <summary>The platform and runtime configuration on which a test runs an application.</summary>
public enum Target
{
    /// <summary>Linux, with direct system calls.</summary>
    Linux,

    /// <summary>Linux, with the portable code that macOS and 32-bit Linux use.</summary>
    Portable,

    /// <summary>As <see cref="Portable"/>, with the runtime's own file locking turned off.</summary>
    PortableWithoutFileLocking,

    /// <summary>Linux, with a C library that does not export statx, like musl before 1.2.5.</summary>
    LinuxWithoutStatx,

    /// <summary>The Windows runtime under Wine.</summary>
    Wine,
}

/// <summary>Starts applications on each target. All tests share one Wine prefix, which takes several seconds to create.</summary>
public sealed class Launcher : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly WinePrefix _wine = new();
    private readonly Lock _gate = new();
    private Task? _wineCreation;

    /// <summary>Converts a Linux path to the form that an application on the target uses.</summary>
    public static string PathOn(Target target, string path) => target == Target.Wine ? WinePrefix.WindowsPath(path) : path;

    public async Task<WinePrefix> GetWineAsync()
    {
        Peers.Require(Peer.Wine);
        lock (_gate)
            _wineCreation ??= Task.Run(_wine.CreateAsync);
        await _wineCreation;
        return _wine;
    }

    public async Task<RunningProcess> StartAsync(Target target, Application application, params string[] arguments)
    {
        if (target == Target.Wine)
            return (await GetWineAsync()).Start(application, arguments);

        string scratch = Directory.CreateDirectory(_directory.Combine($"{Guid.NewGuid():n}")).FullName;
        bool isPortable = target is Target.Portable or Target.PortableWithoutFileLocking;
        string configuration = application.WriteRuntimeConfiguration(scratch, "Coordination.Server.UsePortableIO", isPortable);
        Dictionary<string, string?> environment = [];
        if (target == Target.PortableWithoutFileLocking)
            environment["DOTNET_SYSTEM_IO_DISABLEFILELOCKING"] = "1";
        if (target == Target.LinuxWithoutStatx)
            environment["LD_LIBRARY_PATH"] = CopyCLibraryWithoutStatx(scratch);
        string[] command = ["exec", "--runtimeconfig", configuration, application.AssemblyPath, .. arguments];
        return RunningProcess.Start("dotnet", command, new() { Environment = environment });
    }

    /// <summary>Runs a Platform.Probe scenario to completion, checks the exit code, and returns the output.</summary>
    public async Task<string> RunAsync(Target target, int exitCode, params string[] arguments)
    {
        await using RunningProcess probe = await StartAsync(target, Application.Probe, arguments);
        probe.CloseInput();
        await probe.WaitForExitAsync().WaitAsync(Hang.Limit);
        Assert.True(probe.ExitCode == exitCode, $"Exit code {probe.ExitCode}, expected {exitCode}.\n{probe.Output}\n{probe.Error}");
        return probe.Output.ReplaceLineEndings("\n").TrimEnd();
    }

    public async ValueTask DisposeAsync()
    {
        await _wine.DisposeAsync();
        _directory.Dispose();
    }

    /// <summary>Copies this process's C library to a directory, and renames the statx symbol in the copy.</summary>
    private static string CopyCLibraryWithoutStatx(string directory)
    {
        string mapping = File.ReadLines("/proc/self/maps").First(static line => line.EndsWith("/libc.so.6", StringComparison.Ordinal));
        byte[] library = File.ReadAllBytes(mapping[mapping.IndexOf('/', StringComparison.Ordinal)..]);
        "\0stat_\0"u8.CopyTo(library.AsSpan(library.AsSpan().IndexOf("\0statx\0"u8)));
        File.WriteAllBytes(Path.Combine(directory, "libc.so.6"), library);
        return directory;
    }
}
