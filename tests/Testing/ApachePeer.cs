using System.Net.Sockets;

namespace Coordination.Testing;

/// <summary>The options of an <see cref="ApachePeer"/>.</summary>
public sealed record ApachePeerOptions
{
    /// <summary>The server ID.</summary>
    public required long Id { get; init; }

    /// <summary>The client port.</summary>
    public required int ClientPort { get; init; }

    /// <summary>The <c>server.N=…</c> lines of all members, and any group and weight lines.</summary>
    public required IReadOnlyList<string> Members { get; init; }

    /// <summary>Settings for <c>zoo.cfg</c> that add to or override the defaults.</summary>
    public IReadOnlyDictionary<string, string> Configuration { get; init; } = new Dictionary<string, string>();

    /// <summary>System properties (<c>-Dname=value</c>).</summary>
    public IReadOnlyDictionary<string, string> SystemProperties { get; init; } = new Dictionary<string, string>();
}

/// <summary>
/// An Apache ZooKeeper ensemble member in its own process on loopback. Starting it does not wait until it serves, because that requires a
/// quorum.
/// </summary>
public sealed class ApachePeer : IAsyncDisposable
{
    private readonly TempDirectory _home = new("apache-");
    private readonly ApachePeerOptions _options;
    private RunningProcess? _process;

    private ApachePeer(ApachePeerOptions options) => _options = options;

    /// <summary>The running process.</summary>
    /// <exception cref="InvalidOperationException">The server is stopped.</exception>
    public RunningProcess Process => _process ?? throw new InvalidOperationException("The server is stopped.");

    /// <summary>The directory that contains <c>myid</c> and, under <c>version-2</c>, the snapshots and logs.</summary>
    public string DataDirectory => _home.Combine("data");

    /// <summary>Starts a member. Skips the test if Apache is not installed.</summary>
    public static ApachePeer Start(ApachePeerOptions options)
    {
        Peers.Require(Peer.Apache);
        ApachePeer peer = new(options);
        Directory.CreateDirectory(peer.DataDirectory);
        File.WriteAllText(Path.Combine(peer.DataDirectory, "myid"), $"{options.Id}\n");
        peer.Restart();
        return peer;
    }

    /// <summary>Restarts a killed member with its existing data.</summary>
    public void Restart() => _process = RunningProcess.Start(
        Peers.Java,
        [
            "-Xmx256m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-Xverify:none",
            "-XX:-UsePerfData",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=info",
            "-Dzookeeper.admin.enableServer=false",
            "-Dzookeeper.4lw.commands.whitelist=*",
            "-Dzookeeper.preAllocSize=1024",
            .. _options.SystemProperties.Select(static pair => $"-D{pair.Key}={pair.Value}"),
            "-cp",
            Peers.ZooKeeperClassPath,
            "org.apache.zookeeper.server.quorum.QuorumPeerMain",
            WriteConfiguration(),
        ],
        new ProcessOptions { WorkingDirectory = _home.Path });

    /// <summary>Kills the process (SIGKILL) and waits until it exits.</summary>
    public async Task KillAsync()
    {
        if (Interlocked.Exchange(ref _process, null) is { } process)
            await process.DisposeAsync();
    }

    /// <summary>Waits until <c>srvr</c> reports a mode such as <c>leader</c>. Returns false on timeout.</summary>
    public async Task<bool> IsInModeAsync(string mode, TimeSpan timeout)
    {
        using CancellationTokenSource limit = new(timeout);
        try
        {
            while (!(await AskAsync("srvr", limit.Token)).Contains($"Mode: {mode}", StringComparison.Ordinal))
                await Task.Delay(100, limit.Token);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Returns the server ID and the process output, for failure messages.</summary>
    public override string ToString() => $"server.{_options.Id}\n{_process?.Output}\n{_process?.Error}";

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _home.Dispose();
    }

    private async Task<string> AskAsync(string word, CancellationToken cancellationToken)
    {
        try
        {
            return await FourLetterWord.AskAsync(_options.ClientPort, word, cancellationToken);
        }
        catch (Exception exception) when (exception is SocketException or IOException)
        {
            return exception.Message;
        }
    }

    private string WriteConfiguration()
    {
        Dictionary<string, string> lines = new(StringComparer.Ordinal)
        {
            ["dataDir"] = DataDirectory,
            ["clientPort"] = $"{_options.ClientPort}",
            ["clientPortAddress"] = "127.0.0.1",
            ["tickTime"] = "500",
            ["initLimit"] = "20",
            ["syncLimit"] = "10",
            ["maxClientCnxns"] = "0",
        };
        foreach ((string key, string value) in _options.Configuration)
            lines[key] = value;
        string file = _home.Combine("zoo.cfg");
        File.WriteAllText(file, string.Concat(lines.Select(static pair => $"{pair.Key}={pair.Value}\n")) + string.Concat(_options.Members.Select(static line => line + "\n")));
        return file;
    }
}
