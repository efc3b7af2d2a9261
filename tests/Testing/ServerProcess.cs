using System.Net.Sockets;

namespace Coordination.Testing;

public sealed record ServerProcessOptions
{
    /// <summary>The tick in milliseconds, which is also the minimum session timeout. Apache rounds expiry up to a tick.</summary>
    public int TickTime { get; init; } = 500;

    /// <summary>Settings for <c>zoo.cfg</c> that add to or override the defaults.</summary>
    public IReadOnlyDictionary<string, string> Configuration { get; init; } = new Dictionary<string, string>();

    /// <summary>System properties (<c>-Dname=value</c>), for example <c>zookeeper.extendedTypesEnabled</c>.</summary>
    public IReadOnlyDictionary<string, string> SystemProperties { get; init; } = new Dictionary<string, string>();

    /// <summary>Environment variables to set on top of the inherited ones.</summary>
    public IReadOnlyDictionary<string, string?> Environment { get; init; } = new Dictionary<string, string?>();

    /// <summary>A data directory to open; null for a fresh one that is deleted with the server.</summary>
    public string? DataDirectory { get; init; }
}

/// <summary>
/// A standalone Apache or Coordination server in its own process on a free loopback port. All four-letter commands and extended znode types
/// are enabled, and session timeouts range from 1 tick to 60 s.
/// </summary>
public abstract class ServerProcess : IAsyncDisposable
{
    private readonly TempDirectory _home = new("server-");
    private readonly MemberKind _kind;
    private readonly ServerProcessOptions _options;
    private RunningProcess? _process;

    private protected ServerProcess(MemberKind kind, ServerProcessOptions? options)
    {
        _kind = kind;
        _options = options ?? new();
        DataDirectory = _options.DataDirectory ?? _home.Combine("data");
        Directory.CreateDirectory(DataDirectory);
    }

    /// <summary>The client port, which stays the same across restarts.</summary>
    public int Port { get; private set; }

    public string ConnectionString => $"127.0.0.1:{Port}";

    /// <summary>The directory that contains the snapshots and logs, under <c>version-2</c>.</summary>
    public string DataDirectory { get; }

    public RunningProcess Process => _process ?? throw new InvalidOperationException("The server is stopped.");

    /// <summary>Kills the process (SIGKILL) and waits until it exits.</summary>
    public async Task KillAsync()
    {
        if (Interlocked.Exchange(ref _process, null) is { } process)
            await process.DisposeAsync();
    }

    /// <summary>Stops the process gracefully (SIGTERM), and returns whether it exited within 10 s.</summary>
    public async Task<bool> StopAsync()
    {
        if (Interlocked.Exchange(ref _process, null) is not { } process)
            return true;

        bool isGraceful = await process.StopAsync(TimeSpan.FromSeconds(10));
        await process.DisposeAsync();
        return isGraceful;
    }

    /// <summary>Restarts the server with the same port and data directory, and waits until it serves.</summary>
    public async Task RestartAsync(CancellationToken cancellationToken = default)
    {
        await KillAsync();
        _process = Launch();
        if (!await ServesAsync(_process, cancellationToken))
            throw new InvalidOperationException($"The server did not restart:\n{_process.Output}\n{_process.Error}");
    }

    /// <summary>Sends a four-letter command such as <c>mntr</c>, and returns the response.</summary>
    public Task<string> SendCommandAsync(string word, CancellationToken cancellationToken = default) =>
        FourLetterWord.SendCommandAsync(Port, word, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await KillAsync();
        _home.Dispose();
    }

    private protected static async Task<T> StartAsync<T>(T server, CancellationToken cancellationToken)
        where T : ServerProcess
    {
        try
        {
            await server.StartOnFreePortAsync(cancellationToken);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    private async Task StartOnFreePortAsync(CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            Port = LoopbackPort.Free();
            _process = Launch();
            if (await ServesAsync(_process, cancellationToken))
                return;

            string output = $"exit code {_process.ExitCode}\n{_process.Output}\n{_process.Error}";
            bool again = ServerProgram.FailedToBind(_process) && attempt < LoopbackPort.Attempts;
            await KillAsync();
            if (!again)
                throw new InvalidOperationException($"The server did not start: {output}");
        }
    }

    private RunningProcess Launch()
    {
        var lines = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["dataDir"] = DataDirectory,
            ["clientPort"] = $"{Port}",
            ["clientPortAddress"] = "127.0.0.1",
            ["tickTime"] = $"{_options.TickTime}",
            ["minSessionTimeout"] = $"{_options.TickTime}",
            ["maxSessionTimeout"] = "60000",
            ["maxClientCnxns"] = "0",
        };
        foreach ((string key, string value) in _options.Configuration)
            lines[key] = value;

        string file = _home.Combine("zoo.cfg");
        File.WriteAllText(file, string.Concat(lines.Select(pair => $"{pair.Key}={pair.Value}\n")));
        string[] command = ServerProgram.CommandFor(_kind, file, _options.SystemProperties, standalone: true);
        return RunningProcess.Start(command[0], command[1..], new() { WorkingDirectory = _home.Path, Environment = _options.Environment });
    }

    private async Task<bool> ServesAsync(RunningProcess process, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Hang.Limit);
        while (!process.HasExited)
        {
            try
            {
                // Check the data directory in the response, because another server may have taken the port. Each attempt needs a timeout,
                // because a socket that connects to an unused loopback port can connect to itself and never get a response.
                using var attempt = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token);
                attempt.CancelAfter(TimeSpan.FromSeconds(5));
                if ((await FourLetterWord.SendCommandAsync(Port, "conf", attempt.Token)).Contains(DataDirectory, StringComparison.Ordinal))
                    return true;
            }
            catch (Exception exception) when (exception is SocketException or IOException
                || (exception is OperationCanceledException && !deadline.IsCancellationRequested))
            {
                // The server is not listening yet.
            }

            await Task.Delay(100, deadline.Token);
        }

        await process.WaitForExitAsync(cancellationToken);
        return false;
    }
}
