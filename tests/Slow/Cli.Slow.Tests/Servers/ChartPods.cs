using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Coordination.Cli.Tests;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Servers;

/// <summary>
/// Simulates pods with server processes that use the chart's rendered <c>zoo.cfg</c> and start in the order that the test chooses. Each pod
/// has its own loopback ports, and a directory that survives restarts like a persistent volume.
/// </summary>
internal sealed class ChartPods : IAsyncDisposable
{
    private const string Password = "not a real password";

    // Binds to loopback, and relaxes the timeouts so that a busy machine does not cause an election.
    private static readonly string[] Overrides =
    [
        "-DquorumListenOnAllIPs=false", "-Dadmin.serverAddress=127.0.0.1", "-DmetricsProvider.httpHost=127.0.0.1",
        "-DsecureClientPortAddress=127.0.0.1", .. RelaxedTimeouts.Arguments,
        $"-DDigestAuthenticationProvider.superDigest={DigestIdentity.Create("super", Password)}",
    ];

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly SortedDictionary<int, RunningProcess> _running = [];
    private readonly Dictionary<(int Pod, string Port), int> _ports = [];

    public ChartPods()
    {
        Tool.Variables["COORDINATION_USER"] = "super";
        Tool.Variables["COORDINATION_PASSWORD"] = Password;
    }

    /// <summary>The CLI, authenticated as the superuser.</summary>
    public TestTool Tool { get; } = new();

    /// <summary>The <c>zoo.cfg</c> for pods that are started later.</summary>
    public string Configuration { get; set; } = "";

    /// <summary>The server command for pods that are started later.</summary>
    public IReadOnlyList<string> Image { get; set; } = ServerProgram.Command;

    public async Task RenderAsync(params string[] values) =>
        Configuration = HelmChart.ConfigurationIn(await HelmChart.RenderAsync(Tool.Directory, values));

    public string Volume(int pod) => Tool.Directory.Combine($"pod-{pod}");

    public int Port(int pod, string port) =>
        _ports.TryGetValue((pod, port), out int mapped) ? mapped : _ports[(pod, port)] = LoopbackPort.Free();

    /// <summary>Assigns new addresses to the pods, which take effect at their next start.</summary>
    public void Move() => _ports.Clear();

    public string Server(int pod) => $"--server=127.0.0.1:{Port(pod, "2181")}";

    public void Start(params int[] pods)
    {
        foreach (int pod in pods)
        {
            string text = Replace(Configuration, @"server\.(\d)=\S+:2888:3888(;2181)?", MapMember);
            text = Replace(text, @"Port=(\d+)", match => $"Port={Port(pod, match.Groups[1].Value)}")
                .Replace("=/data", $"={Volume(pod)}", StringComparison.Ordinal)
                .Replace("=/secrets", $"={Tool.Directory.Combine("secrets")}", StringComparison.Ordinal);
            string file = Tool.Directory.Combine($"{pod}.cfg");
            File.WriteAllText(file, text);
            _running.Add(pod, RunningProcess.Start(
                Image[0], [.. Image.Skip(1), file, .. Overrides],
                new() { Environment = new Dictionary<string, string?> { ["ZOO_MY_ID"] = $"{pod}" }, WorkingDirectory = Tool.Directory.Path }));
        }
    }

    public async Task StartAndWaitAsync(params int[] pods)
    {
        Start(pods);
        await ReadyAsync(pods);
    }

    public async Task KillAsync(params int[] pods)
    {
        foreach (int pod in pods)
        {
            await _running[pod].DisposeAsync();
            _running.Remove(pod);
        }
    }

    /// <summary>Replaces pods gracefully, one at a time.</summary>
    public async Task RollAsync(params int[] pods)
    {
        foreach (int pod in pods)
        {
            Assert.True(await _running[pod].StopAsync(Hang.Limit));
            await KillAsync(pod);
            await StartAndWaitAsync(pod);
        }
    }

    public Task LogsAsync(int pod, string text) => _running[pod].WaitForTextAsync(text, Hang.Limit, Cancellation);

    public async Task ReadyAsync(params int[] pods)
    {
        foreach (int pod in pods)
        {
            await Eventually.HoldsAsync(
                () => IsReadyAsync(pod), () => $"pod {pod}\n{string.Join('\n', _running.Values.Select(static server => server.Output))}");
        }
    }

    public async Task<bool> IsReadyAsync(int pod)
    {
        Assert.False(_running[pod].HasExited, _running[pod].Output + _running[pod].Error);
        try
        {
            using HttpResponseMessage response = await _http.GetAsync($"http://127.0.0.1:{Port(pod, "8080")}/health/ready", Cancellation);
            return response.StatusCode == HttpStatusCode.OK;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync([.. _running.Keys]);
        _http.Dispose();
        await Tool.DisposeAsync();
    }

    private static string Replace(string text, string pattern, MatchEvaluator map) =>
        Regex.Replace(text, pattern, map, RegexOptions.None, Hang.Limit);

    private string MapMember(Match line)
    {
        int id = int.Parse(line.Groups[1].Value, CultureInfo.InvariantCulture);
        return $"server.{id}=127.0.0.1:{Port(id, "2888")}:{Port(id, "3888")}{(line.Groups[2].Success ? $";127.0.0.1:{Port(id, "2181")}" : "")}";
    }
}
