using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Testing;

/// <summary>An ensemble member in its own process. It keeps its ports and its directory across restarts.</summary>
public sealed class MemberProcess : IAsyncDisposable
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(5);

    private readonly TempDirectory _home = new("member-");
    private readonly ProcessEnsembleOptions _options;
    private readonly IReadOnlyList<string> _members;
    private readonly List<string> _earlier = [];
    private RunningProcess? _process;
    private TaskCompletionSource _running = NewSignal();

    internal MemberProcess(MemberKind kind, ProcessEnsembleOptions options, long id, int clientPort, IReadOnlyList<string> members)
    {
        _options = options;
        _members = members;
        Id = id;
        ClientPort = clientPort;
        Kind = kind;
        Directory.CreateDirectory(DataDirectory);
        string myId = Path.Combine(options.Template is null ? DataDirectory : _home.Path, "myid");
        File.WriteAllText(myId, string.Create(CultureInfo.InvariantCulture, $"{id}\n"));
        if (options.Template is not null)
            File.CreateSymbolicLink(Path.Combine(DataDirectory, "myid"), myId);
    }

    public long Id { get; }

    /// <summary>The server implementation. It can be changed while the member is stopped.</summary>
    public MemberKind Kind { get; set; }

    public int ClientPort { get; }

    public IPEndPoint Endpoint => new(IPAddress.Parse(Host), ClientPort);

    public string Host => _options.HostOf(Id);

    public string ConnectionString => $"{Host}:{ClientPort}";

    /// <summary>The directory that contains <c>myid</c> and, under <c>version-2</c>, the snapshots and logs.</summary>
    public string DataDirectory => _home.Combine("data");

    /// <summary>The member's <c>dataLogDir</c>. It equals <see cref="DataDirectory"/> unless <c>SeparateLogDirectory</c> is set.</summary>
    public string LogDirectory => _options.SeparateLogDirectory ? _home.Combine("log") : DataDirectory;

    public string ConfigurationFile => _home.Combine("zoo.cfg");

    /// <summary>Whether the member has been started, and not stopped or killed since.</summary>
    public bool IsRunning => _process is not null;

    public bool IsPaused { get; private set; }

    /// <summary>
    /// A task that completes when the member is running and not paused. After a stop or pause, this property returns a new task.
    /// </summary>
    public Task Running => Volatile.Read(ref _running).Task;

    public RunningProcess Process => _process ?? throw new InvalidOperationException($"Server {Id} is not running.");

    /// <summary>Starts an Apache member of an ensemble whose <c>server.N=…</c> lines the test supplies.</summary>
    public static MemberProcess StartApache(long id, int clientPort, IReadOnlyList<string> members, ProcessEnsembleOptions options)
    {
        Peers.Require(Peer.Apache);
        MemberProcess member = new(MemberKind.Apache, options, id, clientPort, members);
        member.Start();
        return member;
    }

    /// <summary>Starts the process. It does not wait until the member serves, because that requires a quorum.</summary>
    public void Start()
    {
        if (!File.Exists(ConfigurationFile))
            WriteConfiguration();
        IsPaused = false;

        // Keep more output, because the audit log writes a line per change and would push earlier messages out of the default buffer.
        ProcessOptions process = new() { WorkingDirectory = _home.Path, Environment = _options.Environment, MaxOutput = 32 << 20 };
        string[] command =
        [
            .. _options.Network?.CommandPrefixOf(Id) ?? [],
            .. ServerProgram.CommandFor(Kind, ConfigurationFile, _options.SystemProperties, standalone: false, _options.Command),
        ];
        _process = RunningProcess.Start(command[0], command[1..], process);
        _running.TrySetResult();
    }

    /// <summary>Kills the process (SIGKILL) and waits until it exits.</summary>
    public async Task KillAsync()
    {
        if (Take() is { } process)
            await process.DisposeAsync();
    }

    /// <summary>Stops the process gracefully (SIGTERM), and returns whether it exited within 20 s.</summary>
    public async Task<bool> StopAsync()
    {
        if (Take() is not { } process)
            return true;

        bool isGraceful = await process.StopAsync(TimeSpan.FromSeconds(20));
        _earlier.Add(OutputOf(process));
        await process.DisposeAsync();
        return isGraceful;
    }

    /// <summary>Pauses the process (SIGSTOP).</summary>
    public void Pause()
    {
        IsPaused = true;
        ResetRunning();
        Process.Signal(PosixSignalNumber.Stop);
    }

    /// <summary>Resumes the process (SIGCONT).</summary>
    public void Resume()
    {
        Process.Signal(PosixSignalNumber.Continue);
        IsPaused = false;
        _running.TrySetResult();
    }

    /// <summary>Sends a four-letter command such as <c>mntr</c>, and returns the response.</summary>
    public Task<string> SendCommandAsync(string word, CancellationToken cancellationToken = default) =>
        FourLetterWord.SendCommandAsync(Host, ClientPort, word, cancellationToken);

    /// <summary>Returns the mode that <c>srvr</c> reports (leader, follower or observer), or null if the member is not serving.</summary>
    /// <exception cref="PortTakenException">The process exited because a port was in use.</exception>
    /// <exception cref="InvalidOperationException">The process exited for another reason.</exception>
    public async Task<string?> ModeAsync(CancellationToken cancellationToken = default)
    {
        const string Line = "Mode: ";
        if (Process.HasExited)
        {
            await Process.WaitForExitAsync(cancellationToken);
            string message = $"The server exited with code {Process.ExitCode}. {this}";
            throw ServerProgram.FailedToBind(Process) ? new PortTakenException(message) : new InvalidOperationException(message);
        }

        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(ResponseTimeout);
            string response = await SendCommandAsync("srvr", limit.Token);
            return response.Split('\n').FirstOrDefault(static line => line.StartsWith(Line, StringComparison.Ordinal))?[Line.Length..];
        }
        catch (Exception exception) when (exception is SocketException or IOException
            || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            return null;
        }
    }

    /// <summary>Returns the server ID and the process output, for failure messages.</summary>
    public override string ToString() =>
        $"server.{Id} ({Kind})\n{string.Join("\n--\n", _earlier.TakeLast(2).Select(Tail))}\n--\n{Tail(_process is { } process ? OutputOf(process) : null)}";

    /// <summary>Restores <c>zoo.cfg</c> to its initial content.</summary>
    public void WriteConfiguration()
    {
        Dictionary<string, string> lines = new(StringComparer.Ordinal)
        {
            ["dataDir"] = DataDirectory,
            ["clientPort"] = $"{ClientPort}",
            ["clientPortAddress"] = Host,
        };
        if (_options.SeparateLogDirectory)
            lines["dataLogDir"] = LogDirectory;
        if (_options.Template is null)
        {
            lines["tickTime"] = $"{_options.TickTime}";
            lines["initLimit"] = "20";
            lines["syncLimit"] = "10";
            lines["maxClientCnxns"] = "0";
            lines["4lw.commands.whitelist"] = "*";
            if (_options.Steady)
                (lines["syncLimit"], lines["coordination.heartbeatTimeout"], lines["maxSessionTimeout"]) = ("40", "20000", "60000");
        }

        foreach ((string key, string value) in _options.Configuration)
            lines[key] = value;
        IEnumerable<string> kept = _options.Template is { } template
            ? File.ReadLines(template).Where(line => !lines.ContainsKey(line.Split('=')[0].Trim()))
            : [];
        File.WriteAllLines(ConfigurationFile, [.. kept, .. lines.Select(static pair => $"{pair.Key}={pair.Value}"), .. _members]);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _home.Dispose();
    }

    // Apache's servers log to standard error.
    private static string OutputOf(RunningProcess process) => $"{process.Output}\n{process.Error}".Trim();

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static string Tail(string? text) => text is null ? "" : string.Join('\n', text.Split('\n').TakeLast(40));

    // Do not replace an incomplete task, because its waiters would never resume.
    private void ResetRunning()
    {
        if (_running.Task.IsCompleted)
            Volatile.Write(ref _running, NewSignal());
    }

    private RunningProcess? Take()
    {
        RunningProcess? process = Interlocked.Exchange(ref _process, null);
        if (process is not null)
        {
            ResetRunning();
            _earlier.Add(OutputOf(process));
        }

        return process;
    }
}
