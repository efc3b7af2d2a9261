using System.Text.Json;
using Coordination.Client;

namespace Coordination.Testing;

/// <summary>
/// The set-up of docs/production.md, made by running that page's commands: three member processes with TLS, and the applications
/// <c>orders</c> and <c>billing</c>. A test project that uses it must build tests/Slow/ProductionApp.
/// </summary>
public sealed class ProductionEnsemble : IAsyncDisposable
{
    private readonly List<RunningProcess> _processes = [];
    private readonly Dictionary<int, RunningProcess> _members = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Hang.Limit };
    private int[] _clientPorts = LoopbackPort.Free(3);

    /// <summary>The tool of this build, or the one in <c>COORDINATION_TOOL_PROGRAM</c>.</summary>
    public static string CurrentTool { get; } = Environment.GetEnvironmentVariable("COORDINATION_TOOL_PROGRAM") is { Length: > 0 } published
        ? published
        : Built("src/Cli", "Coordination.Cli");

    /// <summary>The application of this build.</summary>
    public static string CurrentApplication { get; } = Built("tests/Slow/ProductionApp", "Coordination.ProductionApp");

    /// <summary>The program that runs commands and members from now on.</summary>
    public string Tool { get; set; } = CurrentTool;

    /// <summary>The working directory of all commands.</summary>
    public TempDirectory Directory { get; } = new("production-");

    public string ConnectionString => string.Join(',', _clientPorts.Select(static port => $"127.0.0.1:{port}"));

    public IReadOnlyDictionary<int, RunningProcess> Members => _members;

    /// <summary>Whether the members run with <see cref="RelaxedTimeouts"/>. Without them, the test must run alone.</summary>
    public bool RelaxesTimeouts { get; init; }

    /// <summary>Returns more arguments for a member, such as <c>-DmaxClientCnxns=10</c>.</summary>
    public Func<int, string[]> MemberArguments { get; init; } = static _ => [];

    private IReadOnlyList<string> Timeouts => RelaxesTimeouts ? RelaxedTimeouts.Arguments : [];

    /// <summary>Follows the page until both applications are healthy and have found each other.</summary>
    public async Task<(ProductionApplication Orders, ProductionApplication Billing)> StartAsync()
    {
        await FollowAsync("Start the ensemble");
        await FollowAsync("Add the applications");
        await PublishAsync("orders");
        await PublishAsync("billing");
        await FollowAsync("Deploy them");
        ProductionApplication[] started = await Task.WhenAll(StartApplicationAsync("orders"), StartApplicationAsync("billing"));
        await started[0].WaitForAsync("/call/billing", "billing");
        await started[1].WaitForAsync("/call/orders", "orders");
        return (started[0], started[1]);
    }

    /// <summary>Runs the shell commands under a heading of the page, with free ports. Each must succeed.</summary>
    /// <returns>Their standard output.</returns>
    public async Task<string> FollowAsync(string heading)
    {
        string page = await File.ReadAllTextAsync(RepositoryRoot.Combine("docs", "production.md"), CurrentTest.Cancellation);
        string section = page.Split("\n## ").Single(text => text.StartsWith($"{heading}\n", StringComparison.Ordinal));
        List<string> output = [];
        foreach (string line in section.Split("```sh\n").Skip(1).SelectMany(static block => block.Split("\n```")[0].Split('\n')))
            output.Add(await RunLineAsync(line));
        return output.Count > 0 ? string.Concat(output) : throw new InvalidOperationException($"'{heading}' has no commands.");
    }

    /// <summary>Runs the tool, by default as the administrator.</summary>
    public Task<ProcessResult> RunAsync(params string[] arguments) => ProcessRunner.RunAsync(Tool, arguments, In(""), CurrentTest.Cancellation);

    /// <summary>Runs the tool, requires exit code 0, and returns its standard output.</summary>
    public Task<string> SucceedAsync(params string[] arguments) => ProcessRunner.CheckAsync(Tool, arguments, In(""), CurrentTest.Cancellation);

    /// <summary>Starts a command that keeps running, such as <c>ui</c>. It is killed with the fixture.</summary>
    public RunningProcess Start(params string[] arguments) => Own(RunningProcess.Start(Tool, arguments, In("")));

    /// <summary>Stops a member if it is running, starts it, and waits until all members serve.</summary>
    public async Task RestartMemberAsync(int id)
    {
        await _members[id].StopAsync(Hang.Limit);
        _members[id] = Start(["serve", $"ensemble/member-{id}/zoo.cfg", .. Timeouts, .. MemberArguments(id)]);
        await WaitForMembersAsync();
    }

    /// <summary>Creates an application's folder, with the development settings of the README.</summary>
    public Task PublishAsync(string name)
    {
        System.IO.Directory.CreateDirectory(Directory.Combine(name));
        string settings = JsonSerializer.Serialize(new
        {
            ConnectionStrings = new { Coordination = $"127.0.0.1:{LoopbackPort.Free()}" },
            Logging = new { LogLevel = new Dictionary<string, string> { ["Microsoft.AspNetCore"] = "Warning", ["System.Net"] = "Warning" } },
        });
        return File.WriteAllTextAsync(Directory.Combine($"{name}/appsettings.json"), settings, CurrentTest.Cancellation);
    }

    /// <summary>The settings directory of a deployed application.</summary>
    public string SecretOf(string name) => Directory.Combine($"secrets/{name}");

    /// <summary>Copies an application's current files to its settings directory, or to another folder.</summary>
    public Task DeployAsync(string name, string? folder = null) => RunLineAsync($"cp ensemble/apps/{name}/* {folder ?? $"secrets/{name}"}/");

    /// <summary>Starts an instance in the application's folder, and waits until it is healthy.</summary>
    public async Task<ProductionApplication> StartApplicationAsync(string name, string? program = null, params string[] arguments)
    {
        const string Listening = "Now listening on: ";
        ProcessOptions options = In(name, settings: System.IO.Directory.Exists(SecretOf(name)) ? SecretOf(name) : null);
        RunningProcess process = Own(RunningProcess.Start(
            program ?? CurrentApplication, ["--name", name, "--environment", "Production", "--urls", "http://127.0.0.1:0", .. arguments], options));
        string line = await process.WaitForLineAsync(
            static text => text.Contains(Listening, StringComparison.Ordinal), Hang.Limit, CurrentTest.Cancellation);
        var application = new ProductionApplication(process, _http, new(line.Split(Listening)[1]));
        await application.WaitForAsync("/ready", "Healthy");
        return application;
    }

    /// <summary>Creates a client with a certificate file in the working directory.</summary>
    public CoordinationClient Connect(string certificate = "ensemble/admin.pem", string chroot = "") => CoordinationClient.Create(
        ConnectionString + chroot,
        options => options.Tls = new() { Enabled = true, AuthoritiesFile = Directory.Combine("ensemble/ca.pem"), CertificateFile = Directory.Combine(certificate) });

    public async ValueTask DisposeAsync()
    {
        foreach (RunningProcess process in _processes)
            await process.DisposeAsync();
        _http.Dispose();
        Directory.Dispose();
    }

    private static string Built(string project, string program)
    {
        var output = new DirectoryInfo(AppContext.BaseDirectory);
        return RepositoryRoot.Combine(project, "bin", output.Parent!.Name, output.Name, program);
    }

    private async Task<string> RunLineAsync(string line)
    {
        string Ports() => string.Join(',', LoopbackPort.Free(_clientPorts.Length));
        switch (line.Split(' '))
        {
            case ["coordination", "init"]:
                return await SucceedAsync(
                    "init", "--client-port", string.Join(',', _clientPorts), "--quorum-port", Ports(), "--election-port", Ports(), "--admin-port", Ports());
            case ["coordination", "init", "--members", "1", "--hosts", _]:
                _clientPorts = _clientPorts[..1];
                return await SucceedAsync(
                    "init", "--members", "1", "--client-port", $"{_clientPorts[0]}", "--quorum-port", Ports(), "--election-port", Ports(), "--admin-port", Ports());
            case ["coordination", "serve", var file]:
                _members.Add(_members.Count + 1, Start(["serve", file, .. Timeouts, .. MemberArguments(_members.Count + 1)]));
                if (_members.Count == _clientPorts.Length)
                    await WaitForMembersAsync();
                return "";
            case ["coordination", .. var arguments]:
                return await SucceedAsync(arguments);
            default:
                return await ProcessRunner.CheckAsync("/bin/sh", ["-c", line], In(""), CurrentTest.Cancellation);
        }
    }

    public async Task WaitForMembersAsync()
    {
        // The other members' checks of a restarted member succeed a moment after it serves.
        static bool IsHealthy(EnsembleServer server) => server.Role is ServerRole.Leader or ServerRole.Follower
            && !server.Diagnostics.Values.Any(static value => value.StartsWith("failed\t", StringComparison.Ordinal));

        await using CoordinationClient client = Connect();
        await Eventually.HoldsAsync(
            async () => (await client.GetEnsembleStatusAsync(new() { IncludeDiagnostics = true }, CurrentTest.Cancellation)).Servers
                .Count(IsHealthy) == _clientPorts.Length,
            () => string.Join('\n', _members.Values.Select(static member => member.Output + member.Error)));
    }

    private RunningProcess Own(RunningProcess process)
    {
        lock (_processes)
            _processes.Add(process);
        return process;
    }

    /// <summary>Removes the inherited <c>COORDINATION_</c> variables, which could name another server.</summary>
    private ProcessOptions In(string folder, string? settings = null)
    {
        Dictionary<string, string?> variables = Environment.GetEnvironmentVariables().Keys.Cast<string>()
            .Where(static name => name.StartsWith("COORDINATION_", StringComparison.Ordinal))
            .ToDictionary(static name => name, static string? (_) => null, StringComparer.Ordinal);
        variables["COORDINATION_CONFIG_DIR"] = Directory.Combine("tool");
        variables["Coordination__SettingsDirectory"] = settings;
        return new() { WorkingDirectory = Directory.Combine(folder), Environment = variables };
    }
}
