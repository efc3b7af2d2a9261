using System.Text;
using Coordination.Testing;

namespace Coordination.Platform.Tests;

/// <summary>
/// A private Wine prefix with a Windows installation of .NET, assembled from the runtime packs. Applications run in it framework-dependent,
/// as they do after <c>dotnet run</c> on Windows.
/// </summary>
public sealed class WinePrefix : IAsyncDisposable
{
    /// <summary>The text in an application host that the SDK replaces with the name of the entry assembly.</summary>
    private const string HostPlaceholder = "c3ab8ff13720e8ad9047dd39466b3c8974e592c2fa383d4a3960714caef0c4f2";

    private static readonly string Version = Application.BuildValue("RuntimeVersion");

    private readonly TempDirectory _directory = new("coordination-wine-");
    private readonly Dictionary<string, string?> _environment;
    private RunningProcess? _server;

    public WinePrefix() => _environment = new()
    {
        ["WINEPREFIX"] = _directory.Combine("prefix"),
        ["TMPDIR"] = _directory.Path,
        ["WINESERVER"] = Peers.WineServer,
        ["WINEDEBUG"] = "-all",
        ["WINEDLLOVERRIDES"] = "mshtml,winemenubuilder.exe=",
        ["DISPLAY"] = null,
        ["DOTNET_ROOT_X64"] = WindowsPath(_directory.Combine("dotnet")),

        // The runtime can crash under Wine without this setting and the runtime switch in Install.
        ["DOTNET_EnableWriteXorExecute"] = "0",
    };

    public static string WindowsPath(string path) => "Z:" + path.Replace('/', '\\');

    public async Task CreateAsync()
    {
        Directory.CreateDirectory(_directory.Combine("prefix"));
        _server = RunningProcess.Start(Peers.WineServer, ["--foreground", "--persistent"], new() { Environment = _environment });
        InstallRuntime();
        Install(Application.Probe);
        Install(Application.LiveBoard);
        Install(Application.Tool);

        // Disabling mscoree keeps Wine from offering to download Mono. The applications need mscoree, so only this step disables it.
        ProcessOptions setup = new()
        {
            Environment = new Dictionary<string, string?>(_environment) { ["WINEDLLOVERRIDES"] = "mscoree,mshtml,winemenubuilder.exe=" },
            Timeout = Hang.Limit,
        };
        await ProcessRunner.CheckAsync(Peers.Wine, ["reg", "add", @"HKCU\Software\Wine", "/v", "Version", "/d", "win10", "/f"], setup);

        // Services inherit the environment that Wine started with, so start it again with mscoree.
        await ProcessRunner.CheckAsync(Peers.WineServer, ["--kill"], setup);
        await _server.DisposeAsync();
        _server = RunningProcess.Start(Peers.WineServer, ["--foreground", "--persistent"], new() { Environment = _environment });
        await RunAsync("cmd", "/c", "ver");
    }

    /// <summary>Starts an application, optionally through another command such as strace.</summary>
    public RunningProcess Start(Application application, string[] arguments, params string[] wrapper)
    {
        string[] command = [.. wrapper, Peers.Wine, WindowsPath(Executable(application)), .. arguments];
        return RunningProcess.Start(command[0], command[1..], new() { Environment = _environment });
    }

    /// <summary>Runs one of Wine's own programs, such as <c>sc</c>, and returns its output.</summary>
    public Task<string> RunAsync(params string[] command) => ProcessRunner.CheckAsync(Peers.Wine, command, new() { Environment = _environment });

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            // Kills only the processes of this Wine prefix.
            await ProcessRunner.RunAsync(Peers.WineServer, ["--kill"], new() { Environment = _environment });
            await _server.DisposeAsync();
        }

        _directory.Dispose();
    }

    private static string Pack(string name) =>
        Path.Combine(Application.BuildValue("PackageRoot"), $"{name}.win-x64".ToLowerInvariant(), Version, "runtimes", "win-x64");

    private static void Link(IEnumerable<string> files, string directory)
    {
        Directory.CreateDirectory(directory);
        foreach (string file in files)
            File.CreateSymbolicLink(Path.Combine(directory, Path.GetFileName(file)), file);
    }

    private void InstallRuntime()
    {
        foreach (string framework in (string[])["Microsoft.NETCore.App", "Microsoft.AspNetCore.App"])
        {
            string[] files = Directory.GetFiles(Pack($"{framework}.Runtime"), "*", SearchOption.AllDirectories);
            Link(files, _directory.Combine($"dotnet/shared/{framework}/{Version}"));
        }

        Link([Path.Combine(Pack("Microsoft.NETCore.App.Runtime"), "native/hostfxr.dll")], _directory.Combine($"dotnet/host/fxr/{Version}"));
    }

    private void Install(Application application)
    {
        string directory = Path.GetDirectoryName(Executable(application))!;
        string[] built = Directory.GetFileSystemEntries(Path.GetDirectoryName(application.AssemblyPath)!);
        Link(built.Where(static file => !file.EndsWith(".runtimeconfig.json", StringComparison.Ordinal)), directory);
        application.WriteRuntimeConfiguration(directory, "System.Runtime.CompilerServices.RuntimeFeature.IsDynamicCodeSupported", false);

        byte[] host = File.ReadAllBytes(Path.Combine(Pack("Microsoft.NETCore.App.Host"), "native/apphost.exe"));
        Span<byte> name = host.AsSpan(host.AsSpan().IndexOf(Encoding.ASCII.GetBytes(HostPlaceholder)), HostPlaceholder.Length);
        name.Clear();
        Encoding.ASCII.GetBytes($"{application.Name}.dll", name);
        File.WriteAllBytes(Executable(application), host);
    }

    private string Executable(Application application) => _directory.Combine($"{application.Name}/{application.Name}.exe");
}
