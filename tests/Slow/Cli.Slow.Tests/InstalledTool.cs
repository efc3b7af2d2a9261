using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests;

/// <summary>The tool, packed into a local feed and installed with <c>dotnet tool install</c> in a folder outside the checkout.</summary>
internal sealed class InstalledTool : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly List<RunningProcess> _started = [];

    public InstalledTool() => Variables["COORDINATION_CONFIG_DIR"] = PathOf("settings");

    public Dictionary<string, string?> Variables { get; } = [];

    private string Program => ToolProgram.Published ?? PathOf("tools/coordination");

    private ProcessOptions Options => new() { WorkingDirectory = _directory.Path, Environment = Variables, Timeout = Hang.Limit };

    public string PathOf(string name) => _directory.Combine(name);

    public async Task InstallAsync()
    {
        if (ToolProgram.Published is not null)
            return;

        var output = new DirectoryInfo(AppContext.BaseDirectory);
        string project = Path.GetFullPath("../../../../../../src/Cli", output.FullName);
        await ProcessRunner.CheckAsync(
            "dotnet",
            ["pack", project, "--no-build", "--configuration", output.Parent!.Name, "--output", PathOf("feed"), "--disable-build-servers"],
            Options);
        await ProcessRunner.CheckAsync(
            "dotnet", ["tool", "install", "Coordination.Cli", "--tool-path", PathOf("tools"), "--source", PathOf("feed")], Options);
    }

    public Task<ProcessResult> RunAsync(params string[] arguments) => ProcessRunner.RunAsync(Program, arguments, Options);

    public Task<string> SucceedAsync(params string[] arguments) => ProcessRunner.CheckAsync(Program, arguments, Options);

    /// <summary>Starts a command in the background. Disposing this object stops the command if it is still running.</summary>
    public RunningProcess Start(params string[] arguments)
    {
        _started.Add(RunningProcess.Start(Program, arguments, Options));
        return _started[^1];
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RunningProcess process in _started)
            await process.DisposeAsync();
        _directory.Dispose();
    }
}
