using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;
using static Coordination.Recipes.Doctor.Quantities;

namespace Coordination.Dashboard;

/// <summary>The health checks of the overview page. A check returns null until it has a result.</summary>
internal sealed class HealthChecks(
    ICoordinationClient client, RecipeScans scans, ApplicationScans applications, EnsembleSampler ensemble, BackgroundWork work)
{
    private readonly IdleCache<Scan<RootStatus>> _rollouts = new(work, ApplicationScans.MaxViewed);

    public async Task<AreaHealth?> EnsembleAsync(CancellationToken cancellationToken)
    {
        EnsembleStatus status = await ensemble.ReadAsync(cancellationToken);
        int reporting = status.Servers.Count(static server => server.Role != ServerRole.Unreachable);

        // If no server reports its status although the session is connected, the servers are running but block the status command.
        if (reporting == 0 && client.ConnectionProblem is null)
            throw new RequestRejectedException(status: 503, $"No server reports its status. {status.Servers.Select(static server => server.Problem).FirstOrDefault()}");

        List<Finding> findings = [.. EnsembleFindings.Of(status, DateTimeOffset.UtcNow)];
        if (status.HasQuorum && applications.Under(ZnodePath.Root).HasRegistered)
        {
            findings.AddRange(ServerChecks.NotConfirming(status, AclTree.IsInheritedOn).Select(static server => RecipeFindings.Found(
                "inherited-acls", server,
                "The server does not report that it enforces inherited ACLs, so applications may read each other's znodes.", isSevere: true)));
        }

        return new(
            Invariant($"{reporting} of {Count(status.Servers.Count, "server")} reporting"),
            findings.FindAll(static finding => finding.NeedsAttention),
            Note: Gaps(status));
    }

    public async Task<AreaHealth?> LocksAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await scans.QueuesAsync(root, cancellationToken) is not { } scan)
            return null;

        LockDescription[] locks = [.. scans.PlainLocksOf(scan)];
        string summary = $"{Count(locks.Length, "lock")}, {Count(locks.Sum(static queue => queue.Waiters.Count()), "waiter")}";
        Dictionary<ZnodePath, RequestHold> overdue = scans.Requests.Check(root, locks, DateTimeOffset.UtcNow);
        List<Finding> cycles = DeadlockFindings.Check(scan.Items, DateTimeOffset.UtcNow);
        List<Finding> lasting = cycles.FindAll(static cycle => cycle.NeedsAttention);
        Finding? young = cycles.Find(static cycle => !cycle.NeedsAttention);
        HashSet<string> explained = [.. lasting.SelectMany(static cycle => cycle.Paths)];
        IEnumerable<Finding?> waits = locks.Where(queue => !explained.Contains(queue.Path.Value))
            .Select(queue => LockFindings.CheckLimit(queue) ?? LockFindings.CheckHolder(queue, overdue) ?? LockFindings.Check(queue));
        return new(summary, [.. lasting, .. waits.OfType<Finding>()], scan.IsComplete, Gaps(scan))
        {
            Suspicion = young is null ? null : "Possible deadlock",
            Fact = young?.Message ?? LockFindings.OldHolders(locks, [.. applications.Under(root).JobParents]),
        };
    }

    public async Task<AreaHealth?> ElectionsAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await scans.QueuesAsync(root, cancellationToken) is not { } scan)
            return null;

        // An election whose service fails at once has no participant most of the time.
        FailureReport[] failures = [.. scans.WorkOf(scan).Failures.Where(static report => report.IsElection)];
        int count = scan.Items.Where(scans.IsElection).Select(static queue => queue.Path).Union(failures.Select(static report => report.Path)).Count();
        return new(Count(count, "election"), [.. WorkFindings.Failing(failures, [])], scan.IsComplete, Gaps(scan));
    }

    public async Task<AreaHealth?> PartitionsAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await scans.QueuesAsync(root, cancellationToken) is not { } scan)
            return null;

        (IReadOnlyList<FailureReport> failures, IReadOnlyList<PartitionerDescription> partitioners) = scans.WorkOf(scan);
        Finding[] waits = [.. partitioners.Select(WorkFindings.Stuck).OfType<Finding>()];
        return new(
            scan.IsComplete ? WorkFindings.Summary(partitioners) : "",
            [
                .. WorkFindings.Failing(failures.Where(static report => !report.IsElection), partitioners),
                .. partitioners.Select(WorkFindings.CrashLoop).OfType<Finding>(),
            ],
            scan.IsComplete,
            Gaps(scan))
        {
            Fact = waits is [] ? null : $"For over a minute: {WorkFindings.Some(waits.Select(static wait => $"{wait.Subject} has {wait.Message[..^1]}"))}.",
        };
    }

    public async Task<AreaHealth?> ServicesAsync(ZnodePath root, CancellationToken cancellationToken) =>
        await scans.ServicesAsync(root, cancellationToken) is var (scan, searchStopped)
            ? new(
                $"{Count(scan.Items.Count, "service")}, {Count(scan.Items.Sum(static service => service.Instances.Count), "instance")}",
                [.. scan.Items.Select(RecipeFindings.Check).OfType<Finding>()],
                scan.IsComplete,
                Gaps(scan with { IsTruncated = scan.IsTruncated || searchStopped }))
            : null;

    public async Task<AreaHealth?> JobsAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await applications.JobsAsync(root, cancellationToken) is not var (list, scan))
            return null;

        string summary = $"{Count(list.Jobs.Count, "job")}, {list.Jobs.Count(static job => job.IsPaused)} paused";
        return new(summary, [.. list.Jobs.Select(RecipeFindings.Check).OfType<Finding>()], scan.IsComplete, Gaps(scan)) { Error = list.Error };
    }

    public async Task<AreaHealth?> QueuesAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await applications.FindQueuesAsync(root, cancellationToken) is not { } scan)
            return null;

        List<QueueStatus> all = await applications.Queues.ReadAsync(scan.Items, failingOnly: true, cancellationToken);
        string summary = $"{Count(all.Count, "queue")}, {Count(all.Sum(static queue => queue.Failing.Count), "failing item")}";
        string? gap = Gaps(scan) ?? all.Select(QueueFindings.Gap).OfType<string>().FirstOrDefault();
        return new(summary, [.. all.Select(QueueFindings.Check).OfType<Finding>(), .. all.SelectMany(QueueFindings.OtherKinds)], scan.IsComplete, gap);
    }

    public async Task<AreaHealth?> ConfigurationAsync(ZnodePath root, CancellationToken cancellationToken) =>
        await _rollouts.GetOrAdd(root, idle => new RolloutScan(client, root, applications).Start(work, idle)).GetAsync(cancellationToken) is { } scan
            ? new(
                $"{Count(scan.Items.Sum(static status => status.Instances.Count), "instance")} reporting",
                [.. scan.Items.Select(RecipeFindings.Check).OfType<Finding>()],
                scan.IsComplete,
                Gaps(scan))
            : null;

    private static string? Gaps<T>(ScanState<T> scan) =>
        scan.IsTruncated ? "The scan stopped at its limit, so not everything was checked."
        : scan.Skipped.Count > 0 ? $"{Count(scan.Skipped.Count, "znode")} skipped (no permission, or too many children): {scan.Skipped.Names}"
        : null;

    private static string? Gaps(EnsembleStatus status)
    {
        FaultTolerance tolerance = FaultTolerance.Of(status);
        return status.HasQuorum && tolerance.Failures is null
            ? tolerance.Summary
            : EnsembleRisks.Unverified(tolerance) ?? ServerChecks.Gaps(status).FirstOrDefault()?.ToString();
    }
}
