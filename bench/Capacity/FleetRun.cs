using System.Diagnostics;
using System.Net;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Capacity;

/// <summary>Opens many sessions, kills the leader, and then kills and restarts all members.</summary>
internal static class FleetRun
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromMinutes(3);

    public static Table CreateTable() => new(
        "A fleet reconnects", "Sessions", "Memory per session (kB)", "Leader killed: all back (s)", "All restarted: all answered (s)",
        "Connections", "Expired sessions", Table.MetColumn);

    public static async Task AddAsync(Table table, int size, bool usesTls)
    {
        using InitEnsemble ensemble = InitEnsemble.Coordination(usesTls);
        ensemble.AwaitLeader();
        long idle = ensemble.Target.Usage().ResidentBytes;
        IPEndPoint[] servers = [.. ensemble.Servers.Select(static server => server.EndPoint)];
        ReconnectingSession[] fleet = [.. Enumerable.Range(0, size).Select(number => new ReconnectingSession(number, servers, ensemble.Tls))];
        using CancellationTokenSource stop = new();
        Task running = Task.CompletedTask;
        try
        {
            await TimeReconnectAsync(fleet, () => running = Task.WhenAll(fleet.Select(session => session.RunAsync(stop.Token))));
            double memory = (ensemble.Target.Usage().ResidentBytes - idle) / 1024.0 / size;

            ServerProcess leader = ensemble.AwaitLeader();
            double failover = await TimeReconnectAsync([.. fleet.Where(session => leader.EndPoint.Equals(session.Server))], leader.Kill);

            int earlier = fleet.Sum(static session => session.Connections);
            double restart = await TimeReconnectAsync(fleet, () =>
            {
                foreach (ServerProcess server in ensemble.Servers.Except([leader]))
                    server.Kill();
                foreach (ServerProcess server in ensemble.Servers)
                    server.Relaunch();
            });

            // A follower can accept a session just before the leader expires it, so wait two ticks for the last disconnections.
            await Task.Delay(TimeSpan.FromSeconds(4), stop.Token);
            int expired = fleet.Count(static session => session.Server is null);
            table.Add(
                $"{Table.Number(size)} {(usesTls ? "with TLS" : "in plain text")}", Table.Number(memory), Table.Number(failover),
                Table.Number(restart), Table.Number(fleet.Sum(static session => session.Connections) - earlier), $"{expired}",
                expired == 0 ? "yes" : "NO");
        }
        finally
        {
            await stop.CancelAsync();
            await running;
        }
    }

    /// <summary>Returns the seconds from a fault until each session has connected again or has learned that it expired.</summary>
    private static async Task<double> TimeReconnectAsync(ReconnectingSession[] sessions, Action fault)
    {
        long startedAt = Stopwatch.GetTimestamp();
        fault();
        while (!Array.TrueForAll(sessions, session => session.IsExpired || session.ConnectedAt > startedAt))
        {
            if (Stopwatch.GetElapsedTime(startedAt) > WaitLimit)
                throw new TimeoutException($"{sessions.Count(static session => session.Server is null)} sessions are still disconnected.");
            await Task.Delay(20);
        }

        return Stopwatch.GetElapsedTime(startedAt).TotalSeconds;
    }
}
