using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Testing;

/// <summary>One server process of a <see cref="ProgramEnsemble"/>. It keeps its ports and its directory over restarts.</summary>
public sealed class ProgramMember
{
    private const int AddressRefused = 5;

    /// <summary>Without this jar, Apache's AdminServer does not start.</summary>
    private const string ServletApi = "/usr/share/java/servlet-api.jar";
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(5);

    private readonly string _home;
    private readonly ProgramEnsembleOptions _options;
    private readonly IReadOnlyList<string> _members;
    private readonly List<string> _earlier = [];
    private RunningProcess? _process;
    private TaskCompletionSource _goesOn = NewSignal();

    internal ProgramMember(string home, ProgramEnsembleOptions options, long id, int clientPort, IReadOnlyList<string> members)
    {
        _home = home;
        _options = options;
        _members = members;
        Id = id;
        ClientPort = clientPort;
        Kind = options.Kinds[(int)id - 1];
        Directory.CreateDirectory(DataDirectory);
        string myId = Path.Combine(options.Template is null ? DataDirectory : home, "myid");
        File.WriteAllText(myId, string.Create(CultureInfo.InvariantCulture, $"{id}\n"));
        if (options.Template is not null)
            File.CreateSymbolicLink(Path.Combine(DataDirectory, "myid"), myId);
    }

    /// <summary>Its number.</summary>
    public long Id { get; }

    /// <summary>What runs it; may be changed while it does not run.</summary>
    public MemberKind Kind { get; set; }

    /// <summary>Its client port.</summary>
    public int ClientPort { get; }

    /// <summary>Where clients connect.</summary>
    public IPEndPoint Endpoint => new(IPAddress.Parse(Host), ClientPort);

    /// <summary>Its address.</summary>
    public string Host => _options.HostOf(Id);

    /// <summary>Host and port for clients.</summary>
    public string ConnectionString => $"{Host}:{ClientPort}";

    /// <summary>Where snapshots and logs are (below <c>version-2</c>), and <c>myid</c>.</summary>
    public string DataDirectory => Path.Combine(_home, "data");

    /// <summary>Its <c>dataLogDir</c>, which is <see cref="DataDirectory"/> unless the options separate them.</summary>
    public string LogDirectory => _options.SeparateLogDirectory ? Path.Combine(_home, "log") : DataDirectory;

    /// <summary>Its configuration file.</summary>
    public string ConfigurationFile => Path.Combine(_home, "zoo.cfg");

    /// <summary>Whether it was started and neither stopped nor killed since.</summary>
    public bool IsRunning => _process is not null;

    /// <summary>Whether it stands still.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>Completes when it runs and does not stand still; another one after every end and pause.</summary>
    public Task GoesOn => Volatile.Read(ref _goesOn).Task;

    /// <summary>The running process.</summary>
    /// <exception cref="InvalidOperationException">The server does not run.</exception>
    public RunningProcess Process => _process ?? throw new InvalidOperationException($"Server {Id} does not run.");

    /// <summary>Starts it, and does not wait for it to serve: that takes a quorum.</summary>
    public void Start()
    {
        if (!File.Exists(ConfigurationFile))
            WriteConfiguration();
        IsPaused = false;

        // The audit log writes a line for each change, which would push earlier messages out of the default buffer.
        ProcessOptions process = new() { WorkingDirectory = _home, MaxOutput = 32 << 20 };
        _process = Kind == MemberKind.Apache ? StartApache(process) : StartOwn(process);
        _goesOn.TrySetResult();
    }

    /// <summary>Kills it at once (SIGKILL) and waits for its end.</summary>
    /// <returns>A task that completes when the process is gone.</returns>
    public async Task KillAsync()
    {
        if (Take() is { } process)
            await process.DisposeAsync();
    }

    /// <summary>Asks it to end (SIGTERM) and waits.</summary>
    /// <returns>Whether it ended by itself within 20 s.</returns>
    public async Task<bool> StopAsync()
    {
        if (Take() is not { } process)
            return true;

        bool orderly = await process.StopAsync(TimeSpan.FromSeconds(20));
        _earlier.Add(Said(process));
        await process.DisposeAsync();
        return orderly;
    }

    /// <summary>Lets it stand still (SIGSTOP).</summary>
    public void Pause()
    {
        IsPaused = true;
        StandsStill();
        Process.Signal(PosixSignalNumber.Stop);
    }

    /// <summary>Lets it go on (SIGCONT).</summary>
    public void Resume()
    {
        Process.Signal(PosixSignalNumber.Continue);
        IsPaused = false;
        _goesOn.TrySetResult();
    }

    /// <summary>Sends a four-letter word.</summary>
    /// <param name="word">For example <c>mntr</c>.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The answer.</returns>
    public Task<string> AskAsync(string word, CancellationToken cancellationToken = default) =>
        FourLetterWord.AskAsync(Host, ClientPort, word, cancellationToken);

    /// <summary>What it is, by the word <c>srvr</c>: leader, follower or observer; null while it serves nobody.</summary>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>The mode.</returns>
    /// <exception cref="PortTakenException">It has ended because a port was in use.</exception>
    /// <exception cref="InvalidOperationException">It has ended for another reason.</exception>
    public async Task<string?> ModeAsync(CancellationToken cancellationToken = default)
    {
        const string Line = "Mode: ";
        if (Process.HasExited)
        {
            await Process.WaitForExitAsync(cancellationToken);
            string message = $"It has ended with code {Process.ExitCode}. {this}";
            throw Process.ExitCode == AddressRefused || message.Contains("BindException", StringComparison.Ordinal)
                ? new PortTakenException(message)
                : new InvalidOperationException(message);
        }

        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(AnswerTime);
            string answer = await AskAsync("srvr", limit.Token);
            return answer.Split('\n').FirstOrDefault(static line => line.StartsWith(Line, StringComparison.Ordinal))?[Line.Length..];
        }
        catch (Exception exception) when (exception is SocketException or IOException
            || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            return null;
        }
    }

    /// <summary>What it has said lately, for messages about failures.</summary>
    /// <returns>Its number and its output.</returns>
    public override string ToString() =>
        $"server.{Id} ({Kind})\n{string.Join("\n--\n", _earlier.TakeLast(2).Select(Tail))}\n--\n{Tail(_process is { } process ? Said(process) : null)}";

    /// <summary>Writes <c>zoo.cfg</c> anew, as at the first start.</summary>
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

    // Apache's servers log to standard error.
    private static string Said(RunningProcess process) => $"{process.Output}\n{process.Error}".Trim();

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private static string Tail(string? text) => text is null ? "" : string.Join('\n', text.Split('\n').TakeLast(40));

    // Who waits already goes on waiting for the same signal.
    private void StandsStill()
    {
        if (_goesOn.Task.IsCompleted)
            Volatile.Write(ref _goesOn, NewSignal());
    }

    private RunningProcess? Take()
    {
        RunningProcess? process = Interlocked.Exchange(ref _process, null);
        if (process is not null)
        {
            StandsStill();
            _earlier.Add(Said(process));
        }

        return process;
    }

    private RunningProcess StartOwn(ProcessOptions process)
    {
        IReadOnlyList<string> command = Kind switch
        {
            MemberKind.Released => ServerProgram.ReleasedCommand(),
            MemberKind.LatestRelease => ServerProgram.ReleasedCommand("0.1.1"),
            _ => ServerProgram.Command,
        };
        return Start(command[0], [.. command.Skip(1), ConfigurationFile, .. Properties()], process);
    }

    private RunningProcess StartApache(ProcessOptions process)
    {
        Peers.Require(Peer.Apache);
        return Start(
            Peers.Java,
            [
                "-Xmx256m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-Xverify:none",
                "-XX:-UsePerfData",
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=info",
                "-Dorg.slf4j.simpleLogger.showDateTime=true",
                "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
                "-Dzookeeper.admin.enableServer=false",
                .. Properties(),
                "-cp",
                $"{Peers.ZooKeeperClassPath}:{Peers.NettyClassPath}:{ServletApi}",
                "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                ConfigurationFile,
            ],
            process);
    }

    private RunningProcess Start(string file, IEnumerable<string> arguments, ProcessOptions process)
    {
        string[] command = [.. _options.Network?.FrontOf(Id) ?? [], file, .. arguments];
        return RunningProcess.Start(command[0], command[1..], process);
    }

    private IEnumerable<string> Properties()
    {
        Dictionary<string, string> properties = new(StringComparer.Ordinal)
        {
            ["zookeeper.extendedTypesEnabled"] = "true",
            ["zookeeper.preAllocSize"] = "1024",
        };
        foreach ((string name, string value) in _options.SystemProperties)
            properties[name] = value;
        return properties.Select(static pair => $"-D{pair.Key}={pair.Value}");
    }
}
