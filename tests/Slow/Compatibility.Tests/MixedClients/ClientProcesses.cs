using System.Globalization;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.MixedClients;

/// <summary>Runs one client process per language, and replaces each one that is killed.</summary>
internal sealed class ClientProcesses : IAsyncDisposable
{
    private readonly PeerServer _server;
    private readonly ExclusionChecker _checker;
    private readonly Dictionary<string, Func<string, RunningProcess>> _kinds;
    private readonly Dictionary<string, RunningProcess> _running = new(StringComparer.Ordinal);
    private int _generation;

    public ClientProcesses(PeerServer server, ExclusionChecker checker, int port, int leases)
    {
        (_server, _checker) = (server, checker);
        string servers = server.ConnectionString;
        string home = AppContext.BaseDirectory;
        string checkers = port.ToString(CultureInfo.InvariantCulture);
        string places = leases.ToString(CultureInfo.InvariantCulture);
        _kinds = new(StringComparer.Ordinal)
        {
            ["java"] = name => RunningProcess.Start(
                Peers.Java,
                [
                    "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
                    .. JavaProgram.Arguments("CuratorWorkload", Peers.CuratorClassPath), servers, checkers, name, places,
                ]),
            ["kazoo"] = name => RunningProcess.Start(Peers.Python, [Path.Combine(home, "Clients", "kazoo_workload.py"), servers, checkers, name]),
            ["dotnet"] = name => RunningProcess.Start(
                "dotnet",
                [Path.Combine(home, "Coordination.Proof.Worker.dll"), "visit", $"server={servers}", $"referee={checkers}", $"name={name}", $"leases={places}"]),
        };
        StartAll();
    }

    public IReadOnlyList<(string Name, RunningProcess Process)> All => [.. _running.Select(static pair => (pair.Key, pair.Value))];

    public IEnumerable<string> Names => _running.Keys;

    /// <summary>
    /// Kills each process while it is in a critical section, and starts replacements. An embedded server expires the killed processes'
    /// sessions immediately. Other servers wait for the session timeout.
    /// </summary>
    public async Task KillAllAsync(TimeSpan timeout)
    {
        foreach ((string name, RunningProcess process) in All)
        {
            string line = await process.WaitForLineAsync(static text => text.StartsWith("> session ", StringComparison.Ordinal), timeout);
            var killed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _checker.OnNextEntry(name, holding: false, () =>
            {
                process.Kill();
                killed.SetResult();
            });
            await killed.Task.WaitAsync(timeout);
            await process.WaitForExitAsync().WaitAsync(timeout);
            _checker.MarkKilled(name);
            if (_server.Embedded is { } embedded)
                await embedded.ExpireSessionAsync(long.Parse(line["> session ".Length..], CultureInfo.InvariantCulture));
            await process.DisposeAsync();
            _running.Remove(name);
        }

        StartAll();
    }

    /// <summary>Asks all processes to finish, and waits until they have released their locks.</summary>
    public async Task EndAsync(TimeSpan timeout)
    {
        foreach ((_, RunningProcess process) in All)
        {
            process.CloseInput();
            await process.WaitForLineAsync(static line => line == "> over", timeout);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach ((_, RunningProcess process) in All)
            await process.DisposeAsync();
    }

    private void StartAll()
    {
        foreach ((string kind, Func<string, RunningProcess> start) in _kinds)
        {
            string name = $"{kind}-{_generation}";
            _running[name] = start(name);
        }

        _generation++;
    }
}
