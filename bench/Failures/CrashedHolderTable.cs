using System.Diagnostics;
using Coordination.Bench.Locks;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Failures;

/// <summary>Kills and restarts the process that holds a lock, while a request to another process waits for that lock.</summary>
internal sealed class CrashedHolderTable(string[] only) : FailureTable(
    "holder", only, "A holder crashes and restarts (target with recovery: 1 s)", "System", "Next holder after (s)", "Process listens after (s)")
{
    private static readonly TimeSpan SettleTime = TimeSpan.FromMilliseconds(300);

    public override async Task MeasureAsync(Deployment coordination, Deployment apache)
    {
        using ServerProcess? redis = IsChosen("redis") ? PeerServers.Redis(isDurable: false) : null;
        using ServerProcess? postgreSql = IsChosen("postgresql") ? PeerServers.PostgreSql() : null;
        Row[] rows =
        [
            new("redis", "DistributedLock on Redis", () => Application.DotNet("redis", $"--Store={redis!.EndPoint}"), Expires: true),
            new("apache/default", apache.Name, () => apache.Start("locks"), Expires: true),
            new("coordination/default", coordination.Name, () => coordination.Start("locks"), Expires: true),
            new("coordination/recovery", "Coordination with `RecoveryDirectory`", () => StartWithRecovery(coordination), Target: 1),
            new("apache/recovery", "The SDK with `RecoveryDirectory` on Apache", () => StartWithRecovery(apache), Target: 1),
            new("postgresql", "DistributedLock on PostgreSQL", () => Application.DotNet("postgresql", $"--Store={postgreSql!.EndPoint}")),
        ];
        List<Application> applications = [];
        List<(Row Row, Crash Crash)> results = [];
        try
        {
            foreach (Row row in rows.Where(row => IsChosen(row.Key)))
            {
                applications.Add(row.Start());
                applications.Add(row.Start());
                Crash crash = await CrashAsync(holder: applications[^2], waiter: applications[^1].First);
                results.Add((row, crash));
                if (!row.Expires)
                    await crash.Granted;
            }

            foreach ((Row row, Crash crash) in results)
            {
                double seconds = await crash.Granted;
                Add(row.Target is { } target ? seconds <= target : null, row.Title, Table.Number(seconds), Table.Number(crash.RestartSeconds));
            }
        }
        finally
        {
            applications.ForEach(static application => application.Dispose());
        }
    }

    // Each process has its own directory, as on separate machines.
    private static Application StartWithRecovery(Deployment deployment) =>
        deployment.StartSdk("locks", $"--Coordination:RecoveryDirectory={Path.Combine(deployment.Ensemble.Folder, $"recovery-{Guid.NewGuid():N}")}");

    private static async Task<Crash> CrashAsync(Application holder, Instance waiter)
    {
        string path = $"/lock/{Instance.NewLockName()}";
        await Task.WhenAll(holder.First.AskAsync($"{path}/0"), waiter.AskAsync($"{path}/0"));
        Task<Reply> held = holder.First.SendAsync($"{path}/{int.MaxValue}");
        await Task.Delay(SettleTime);
        var sinceKill = new Stopwatch();
        Task<double> granted = Task.Run(async () =>
        {
            await waiter.AskAsync($"{path}/0");
            return sinceKill.Elapsed.TotalSeconds;
        });
        await Task.Delay(SettleTime);
        if (held.IsCompleted || granted.IsCompleted)
            throw new InvalidOperationException("The process that is to be killed does not hold the lock.");

        sinceKill.Start();
        holder.Kill();
        holder.Relaunch();
        return new(granted, sinceKill.Elapsed.TotalSeconds);
    }

    /// <param name="Expires">Whether the waiter is idle until a timeout, so that the next row can start meanwhile.</param>
    private sealed record Row(string Key, string Title, Func<Application> Start, bool Expires = false, double? Target = null);

    private sealed record Crash(Task<double> Granted, double RestartSeconds);
}
