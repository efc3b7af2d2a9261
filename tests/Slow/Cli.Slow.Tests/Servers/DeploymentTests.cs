using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Coordination.Cli.Slow.Tests.Ensembles;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Servers;

/// <summary>
/// Starts real servers with the settings in <c>deploy</c>. No container engine is used, so host names, ports and mounts are mapped to
/// loopback and a temporary directory.
/// </summary>
public sealed class DeploymentTests : IAsyncDisposable
{
    private static readonly string Root = RepositoryRoot.Combine();

    private static readonly string[] OnLoopback =
    [
        "-DquorumListenOnAllIPs=false", "-Dadmin.serverAddress=127.0.0.1", "-DmetricsProvider.httpHost=127.0.0.1",
        .. RelaxedTimeouts.Arguments,
    ];

    private readonly TestTool _tool = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly List<RunningProcess> _servers = [];
    private readonly Dictionary<(int Member, string Port), int> _ports = [];

    [Fact]
    public async Task Servers_configured_by_the_Helm_chart_form_a_quorum_and_pass_the_pod_probes()
    {
        await HelmChart.RunAsync(_tool.Directory, "lint", "--strict", HelmChart.Folder);
        string manifests = await HelmChart.RunAsync(_tool.Directory, "template", "shop", HelmChart.Folder, HelmChart.Open, "--namespace", "prod");
        string configuration = HelmChart.ConfigurationIn(manifests);
        Dictionary<string, string> named = Find(manifests, @"- name: (\w+)\s+containerPort: (\d+)")
            .ToDictionary(static port => port[0], static port => port[1]);
        Dictionary<string, string[]> probes = Find(manifests, @"(\w+)Probe:\s+httpGet:\s+path: (\S+)\s+port: (\w+)")
            .ToDictionary(static probe => probe[0]);
        string[] set = Find(manifests, @"kind: StatefulSet\s+metadata:\s+name: (\S+)[\s\S]+?serviceName: (\S+)[\s\S]+?start: (\d+)").Single();
        string idVariable = Find(manifests, @"- name: (\w+)\s+valueFrom:\s+fieldRef:\s+fieldPath: .*pod-index").Single()[0];
        Assert.Equal("1", set[2]);
        Assert.Contains("\ncoordination.adminUsers=super\n", configuration, StringComparison.Ordinal);
        Assert.Single(Find(manifests, $@"name: {set[1]}\n[\s\S]+?clusterIP: None[^-]+?publishNotReadyAddresses: true"));
        Assert.Contains("podManagementPolicy: Parallel", manifests, StringComparison.Ordinal);

        async Task StartAsync(int id)
        {
            string text = MapMembers(configuration, $@"{set[0]}-(\d)\.{set[1]}\.prod\.svc\.cluster\.local")
                .Replace("dataDir=/data", $"dataDir={_tool.Directory.Combine($"pod-{id}")}", StringComparison.Ordinal);
            foreach (string port in named.Values)
                text = text.Replace($"Port={port}\n", $"Port={Port(id, port)}\n", StringComparison.Ordinal);
            await File.WriteAllTextAsync(_tool.Directory.Combine($"{id}.cfg"), text, Cancellation);
            Start([_tool.Directory.Combine($"{id}.cfg")], new() { [idVariable] = $"{id}" });
        }

        Task ProbeAsync(int id, string probe, HttpStatusCode status) =>
            AwaitAsync($"http://127.0.0.1:{Port(id, named[probes[probe][2]])}{probes[probe][1]}", status);

        // A pod that is waiting for a quorum must pass its liveness probe, or Kubernetes would restart it.
        await StartAsync(1);
        await ProbeAsync(1, "startup", HttpStatusCode.OK);
        await ProbeAsync(1, "liveness", HttpStatusCode.OK);
        await ProbeAsync(1, "readiness", HttpStatusCode.ServiceUnavailable);
        await StartAsync(2);
        await StartAsync(3);
        for (int id = 1; id <= 3; id++)
            await ProbeAsync(id, "readiness", HttpStatusCode.OK);

        await _tool.WaitForMembersAsync(3, "--server", $"127.0.0.1:{Port(1, named["client"])}");
        Assert.All(_servers, static server => Assert.DoesNotContain("is unknown and ignored", server.Output, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Servers_started_with_the_environment_variables_of_the_Dockerfile_and_Compose_file_form_a_quorum()
    {
        string compose = await File.ReadAllTextAsync(Path.Combine(Root, "deploy/compose.yaml"), Cancellation);
        string image = await File.ReadAllTextAsync(Path.Combine(Root, "deploy/Dockerfile"), Cancellation);
        ILookup<bool, string[]> settings = Find(image, @"(ZOO_\w+)=(\S+)").Concat(Find(compose, @"(ZOO_\w+): ""?([^""\n]+)"))
            .ToLookup(static setting => setting[0] == "ZOO_MY_ID");

        foreach (string id in settings[true].Select(static setting => setting[1]))
        {
            Dictionary<string, string?> variables =
                settings[false].ToDictionary(static setting => setting[0], string? (setting) => MapMembers(setting[1], @"zk(\d)"));
            (variables["ZOO_MY_ID"], variables["ZOO_CONF_DIR"]) = (id, _tool.Directory.Path);
            variables["ZOO_DATA_DIR"] = variables["ZOO_DATA_LOG_DIR"] = _tool.Directory.Combine($"zk{id}");
            Start([], variables);
        }

        await _tool.WaitForMembersAsync(3, "--server", $"127.0.0.1:{Port(1, "2181")}");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RunningProcess server in _servers)
            await server.DisposeAsync();
        _http.Dispose();
        await _tool.DisposeAsync();
    }

    private static List<string[]> Find(string text, string pattern) =>
    [
        .. Regex.Matches(text, pattern, RegexOptions.None, Hang.Limit)
            .Select(static match => match.Groups.Values.Skip(1).Select(static group => group.Value).ToArray()),
    ];

    private int Port(int member, string port) =>
        _ports.TryGetValue((member, port), out int mapped) ? mapped : _ports[(member, port)] = LoopbackPort.Free();

    /// <summary>
    /// Rewrites each <c>host:quorum:election;client</c> to loopback. The <paramref name="host"/> pattern must capture the member id.
    /// </summary>
    private string MapMembers(string text, string host) => Regex.Replace(
        text, host + @":(\d+):(\d+);(\d+)",
        match =>
        {
            int Mapped(int group) => Port(int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture), match.Groups[group].Value);
            return $"127.0.0.1:{Mapped(2)}:{Mapped(3)};127.0.0.1:{Mapped(4)}";
        },
        RegexOptions.None, Hang.Limit);

    private void Start(string[] arguments, Dictionary<string, string?> variables) => _servers.Add(RunningProcess.Start(
        ServerProgram.Command[0], [.. ServerProgram.Command.Skip(1), .. arguments, .. OnLoopback],
        new() { Environment = variables, WorkingDirectory = _tool.Directory.Path }));

    private Task AwaitAsync(string url, HttpStatusCode status) => Eventually.HoldsAsync(
        async () =>
        {
            try
            {
                using HttpResponseMessage response = await _http.GetAsync(url, Cancellation);
                return response.StatusCode == status;
            }
            catch (HttpRequestException)
            {
                Assert.All(_servers, static server => Assert.False(server.HasExited, server.Error));
                return false;
            }
        },
        () => $"{url}\n{string.Join('\n', _servers.Select(static server => server.Output))}");
}
