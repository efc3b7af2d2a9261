using System.Text.Json;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>
/// The hosts <c>zk1.example</c> to <c>zk4.example</c>, each in its own network namespace. The tool and the applications run outside them.
/// Every process resolves the names with a private <c>/etc/hosts</c>, and each host sees its own files at one path.
/// </summary>
internal sealed class NamedHosts(DividedNetwork network) : IAsyncDisposable
{
    private const int Size = 4;

    private readonly List<RunningProcess> _processes = [];
    private readonly Dictionary<int, RunningProcess> _servers = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Hang.Limit };

    public TempDirectory Directory { get; } = new("hosts-");

    public string Tool { get; set; } = ProductionEnsemble.CurrentTool;

    /// <summary>The server's command, without its configuration file.</summary>
    public IReadOnlyList<string> Server { get; set; } = [ProductionEnsemble.CurrentTool, "serve"];

    public IReadOnlyList<string> ServerArguments { get; set; } = RelaxedTimeouts.Arguments;

    public RunningProcess this[int host] => _servers[host];

    private string OwnFiles => Directory.Combine("own");

    public static async Task<NamedHosts> CreateAsync()
    {
        DividedNetwork network = await DividedNetwork.CreateAsync(Size);
        var hosts = new NamedHosts(network);
        IEnumerable<string> names = Enumerable.Range(1, Size).Select(host => $"{network.AddressOf(host)} zk{host}.example");
        await File.WriteAllLinesAsync(hosts.Directory.Combine("hosts"), [$"127.0.0.1 localhost {Environment.MachineName}", .. names], Cancellation);
        System.IO.Directory.CreateDirectory(hosts.OwnFiles);
        return hosts;
    }

    public static string LineOf(int id) => $"{id}=zk{id}.example:2888:3888";

    /// <summary>Starts an ensemble from <c>init</c> on the first hosts, and makes a saved copy of its context the default.</summary>
    public async Task InitAsync(int members)
    {
        int[] ids = [.. Enumerable.Range(1, members)];
        string names = string.Join(',', ids.Select(static id => $"zk{id}.example"));
        await SucceedAsync($"init {(members == 1 ? "--members 1" : "")} --hosts {names} --config-dir {OwnFiles} --data-dir {OwnFiles}/data");
        await SucceedAsync("context add production --from ensemble/context.json --use");
        foreach (int id in ids)
            await DeployAsync(id);
        await WaitForVotersAsync(members);
    }

    /// <summary>Copies a member's folder to a host, by default the one with its number, and starts it.</summary>
    public async Task DeployAsync(int id, int? host = null)
    {
        await ShellAsync($"cp -RT ensemble/member-{id} host-{host ?? id}");
        await ServeAsync(host ?? id);
    }

    /// <summary>Starts or restarts a host's server, and waits until it listens.</summary>
    public async Task ServeAsync(int host)
    {
        if (_servers.TryGetValue(host, out RunningProcess? running))
            await running.StopAsync(Hang.Limit);
        RunningProcess server = _servers[host] =
            Start([.. network.CommandPrefixOf(host), .. Mount($"host-{host}", OwnFiles), .. Server, $"{OwnFiles}/zoo.cfg", .. ServerArguments]);
        await Eventually.HoldsAsync(ListensAsync, ToString);

        async Task<bool> ListensAsync()
        {
            Assert.False(server.HasExited, server.Output + server.Error);
            string sockets = await network.RunOnAsync(host, "ss", "--tcp", "--listening", "--numeric");
            return Array.TrueForAll([":2281 ", ":3888 ", ":8443 "], port => sockets.Contains(port, StringComparison.Ordinal));
        }
    }

    public async Task KillAsync(int host)
    {
        _servers[host].Kill();
        await _servers[host].WaitForExitAsync(Cancellation);
    }

    public RunningProcess StartTool(string arguments) =>
        Start([Tool, .. arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);

    public async Task<RunningProcess> RunAsync(string arguments)
    {
        RunningProcess tool = StartTool(arguments);
        await tool.WaitForExitAsync(Cancellation).WaitAsync(Hang.Limit, Cancellation);
        return tool;
    }

    /// <summary>Runs the tool, checks its exit code, and returns all that it has printed.</summary>
    public async Task<string> ExpectAsync(int exitCode, string arguments)
    {
        RunningProcess tool = await RunAsync(arguments);
        Assert.True(tool.ExitCode == exitCode, $"'{arguments}' exited with {tool.ExitCode}.\n{tool.Output}{tool.Error}\n{this}");
        return tool.Output + tool.Error;
    }

    public Task<string> SucceedAsync(string arguments) => ExpectAsync(ExitCodes.Success, arguments);

    public Task ShellAsync(string line) => ProcessRunner.CheckAsync("/bin/sh", ["-ec", line], new() { WorkingDirectory = Directory.Path }, Cancellation);

    /// <summary>Returns the member list, such as <c>1 voter, 2 observer</c>.</summary>
    public async Task<string> MembersAsync() => string.Join(
        ", ",
        JsonElement.Parse(await SucceedAsync("members list --json")).GetProperty("members").EnumerateArray()
            .Select(static member => $"{member.GetProperty("id")} {member.GetProperty("role")}"));

    public Task WaitForVotersAsync(int count) => Eventually.HoldsAsync(
        async () => await RunAsync("status --json") is { ExitCode: ExitCodes.Success } status
            && JsonElement.Parse(status.Output).GetProperty("servers").EnumerateArray()
                .Count(static server => server.GetProperty("role").GetString() is "leader" or "follower") == count,
        ToString);

    /// <summary>Starts an instance with a copy of the application's current files, and waits until it is healthy.</summary>
    /// <param name="servers">The only servers that the instance knows, or null for those in its files.</param>
    public async Task<ProductionApplication> StartApplicationAsync(string name, string? servers = null)
    {
        const string Listening = "Now listening on: ";
        string folder = $"instance-{_processes.Count}";
        await ShellAsync($"cp -R ensemble/apps/{name} {folder}");
        if (servers is not null)
            await ShellAsync($"sed -i 's/zk[0-9][^/\"]*/{servers}/' {folder}/appsettings.Production.json");
        RunningProcess process = Start(
        [
            ProductionEnsemble.CurrentApplication, "--name", name, "--urls", "http://127.0.0.1:0", "--contentRoot", Directory.Combine(folder),
            "--Coordination:SettingsDirectory", Directory.Combine(folder), "--Logging:LogLevel:Microsoft.AspNetCore", "Warning",
        ]);
        string line = await process.WaitForLineAsync(static text => text.Contains(Listening, StringComparison.Ordinal), Hang.Limit, Cancellation);
        var application = new ProductionApplication(process, _http, new(line.Split(Listening)[1]));
        await application.WaitForAsync("/ready", "Healthy");
        return application;
    }

    public override string ToString() => string.Concat(_servers.Select(static pair => $"--- host {pair.Key}\n{pair.Value.Output}{pair.Value.Error}"));

    public async ValueTask DisposeAsync()
    {
        foreach (RunningProcess process in _processes)
            await process.DisposeAsync();
        _http.Dispose();
        await network.DisposeAsync();
        Directory.Dispose();
    }

    private string[] Mount(string source, string target) => ["sh", "-c", $"mount --bind \"$0\" {target} && exec \"$@\"", Directory.Combine(source)];

    /// <summary>Removes the inherited <c>COORDINATION_</c> variables, which could name another server.</summary>
    private RunningProcess Start(string[] command)
    {
        Dictionary<string, string?> variables = Environment.GetEnvironmentVariables().Keys.Cast<string>()
            .Where(static name => name.StartsWith("COORDINATION_", StringComparison.Ordinal))
            .ToDictionary(static name => name, static string? (_) => null, StringComparer.Ordinal);
        variables["COORDINATION_CONFIG_DIR"] = Directory.Combine("tool");
        _processes.Add(RunningProcess.Start(
            "unshare", ["--mount", "--propagation", "private", .. Mount("hosts", "/etc/hosts"), .. command],
            new() { WorkingDirectory = Directory.Path, Environment = variables }));
        return _processes[^1];
    }
}
