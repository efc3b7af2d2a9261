using System.Collections.Concurrent;
using System.Diagnostics;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Failures;

/// <summary>Nine instances share a lock while one member's fsyncs are slow.</summary>
internal sealed class SlowDiskTable(string[] only) : FailureTable(
    "disk", only, "One slow disk (target: 90% of the rate, no failure)",
    "System", "Slow disk", "Fsync ms", "Grants/s before", "Grants/s during", "Rate kept", "Failed requests")
{
    private static readonly string[] Roles = ["follower", "leader"];
    private static readonly int[] Delays = [200, 800];

    public override async Task MeasureAsync(Deployment coordination, Deployment apache)
    {
        foreach (Deployment deployment in new[] { coordination, apache })
        {
            string[] roles = [.. Roles.Where(role => IsChosen(deployment, role))];
            if (roles.Length == 0)
                continue;
            using Application own = deployment.Start("locks");
            using Application? stock = deployment.IsApache ? null : deployment.StartCurator("locks");
            foreach (string role in roles)
            {
                foreach (int delay in Delays)
                    await MeasureFaultAsync(deployment, stock is null ? [own] : [own, stock], role, delay);
            }
        }
    }

    private async Task MeasureFaultAsync(Deployment deployment, Application[] applications, string role, int delay)
    {
        ServerProcess member = deployment.AwaitMember(role == "leader");
        ServerProcess[] places = [.. deployment.Ensemble.Servers.SelectMany(static server => Enumerable.Repeat(server, 3))];
        Instance[][] groups = await Task.WhenAll(applications.Select(application => application.PlaceAsync(places)));
        await Task.WhenAll(groups.SelectMany(static group => group).Select(static instance => instance.AskAsync($"/lock/{Instance.NewLockName()}/0")));

        var clock = Stopwatch.StartNew();
        using var stop = new CancellationTokenSource();
        var contests = Task.WhenAll(groups.Select(group => ContendAsync(group, clock, stop.Token)));
        await Task.Delay(TimeSpan.FromSeconds(3));
        double faultAt = clock.Elapsed.TotalSeconds;
        await DelayFsyncsAsync(member, delay, TimeSpan.FromSeconds(8));
        await stop.CancelAsync();
        foreach ((int index, Completion[] requests) in (await contests).Index())
        {
            double Rate(double from, double to) =>
                requests.Count(request => !request.Failed && request.At >= faultAt + from && request.At < faultAt + to) / (to - from);
            (double before, double during) = (Rate(-2, 0), Rate(0, 8));
            int failed = requests.Count(static request => request.Failed);
            if (before == 0 && !deployment.IsApache)
                throw new InvalidOperationException("No lock was granted before the fault, so the run is invalid.");

            CountFailures(deployment, failed);
            Add(
                deployment.IsApache ? null : during > 0.9 * before && failed == 0,
                index == 0 ? deployment.Name : "Curator on Coordination", role, $"{delay}", Table.Rounded(before), Table.Rounded(during),
                Table.Percent(during / before), $"{failed}");
        }
    }

    private static async Task<Completion[]> ContendAsync(Instance[] instances, Stopwatch clock, CancellationToken stop)
    {
        string path = $"/lock/{Instance.NewLockName()}/30";
        ConcurrentQueue<Completion> requests = [];
        await Task.WhenAll(instances.Select(async instance =>
        {
            while (!stop.IsCancellationRequested)
            {
                Reply reply = await instance.SendAsync(path);
                requests.Enqueue(new(clock.Elapsed.TotalSeconds, reply.Failed));
            }
        }));
        return [.. requests];
    }

    private static async Task DelayFsyncsAsync(ServerProcess member, int milliseconds, TimeSpan duration)
    {
        string[] arguments =
        [
            $"{duration.TotalSeconds}", "strace", "-f", "-p", $"{member.Id}", "-e", "trace=fsync,fdatasync",
            "-e", $"inject=fsync,fdatasync:delay_enter={milliseconds * 1000}",
        ];
        using Process strace = Process.Start(new ProcessStartInfo("timeout", arguments) { RedirectStandardError = true, UseShellExecute = false })!;
        string trace = await strace.StandardError.ReadToEndAsync();
        if (!trace.Contains("DELAYED", StringComparison.Ordinal))
            throw new InvalidOperationException($"strace delayed no fsync. Install it, and run the benchmark as root. {trace}");
    }

    private sealed record Completion(double At, bool Failed);
}
