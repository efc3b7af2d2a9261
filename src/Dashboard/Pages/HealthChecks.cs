using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;
using static Coordination.Dashboard.Quantities;

namespace Coordination.Dashboard;

/// <summary>The health checks of the overview page. A check returns null until it has a result.</summary>
internal sealed class HealthChecks(
    ICoordinationClient client, RecipeScans scans, ApplicationScans applications, InheritanceStatus inheritance, EnsembleSampler ensemble,
    BackgroundWork work)
{
    public static readonly TimeSpan LongWait = TimeSpan.FromMinutes(1);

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
            findings.AddRange((await inheritance.NotEnforcingAsync(cancellationToken)).Select(static server => Found(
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

        // Skip elections, because their participants normally wait for a long time. Partitions have their own check.
        LockDescription[] locks = [.. scans.PlainLocksOf(scan)];
        string summary = $"{Count(locks.Length, "lock")}, {Count(locks.Sum(static queue => queue.Waiters.Count()), "waiter")}";
        Dictionary<ZnodePath, RequestHold> overdue = scans.Requests.Check(root, locks, DateTimeOffset.UtcNow);
        return new(summary, [.. locks.Select(queue => CheckHolder(queue, overdue) ?? Check(queue)).OfType<Finding>()], scan.IsComplete, Gaps(scan))
        {
            Fact = OldHolders(locks, [.. applications.Under(root).JobParents]),
        };
    }

    public async Task<AreaHealth?> ElectionsAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await scans.QueuesAsync(root, cancellationToken) is not { } scan)
            return null;

        // An election whose service fails at once has no participant most of the time.
        FailureReport[] failures = [.. scans.WorkOf(scan).Failures.Where(static report => report.IsElection)];
        int count = scan.Items.Where(scans.IsElection).Select(static queue => queue.Path).Union(failures.Select(static report => report.Path)).Count();
        return new(Count(count, "election"), [.. WorkFindings.Failing(failures)], scan.IsComplete, Gaps(scan));
    }

    public async Task<AreaHealth?> PartitionsAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await scans.QueuesAsync(root, cancellationToken) is not { } scan)
            return null;

        (IReadOnlyList<FailureReport> failures, IReadOnlyList<PartitionerDescription> partitioners) = scans.WorkOf(scan);
        Finding[] waits = [.. partitioners.Select(WorkFindings.Stuck).OfType<Finding>()];
        return new(
            scan.IsComplete ? WorkFindings.Summary(partitioners) : "",
            [.. WorkFindings.Failing(failures.Where(static report => !report.IsElection)), .. partitioners.Select(WorkFindings.CrashLoop).OfType<Finding>()],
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
                [.. scan.Items.Select(Check).OfType<Finding>()],
                scan.IsComplete,
                Gaps(scan with { IsTruncated = scan.IsTruncated || searchStopped }))
            : null;

    public async Task<AreaHealth?> JobsAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await applications.JobsAsync(root, cancellationToken) is not var (list, scan))
            return null;

        string summary = $"{Count(list.Jobs.Count, "job")}, {list.Jobs.Count(static job => job.IsPaused)} paused";
        return new(summary, [.. list.Jobs.Select(Check).OfType<Finding>()], scan.IsComplete, Gaps(scan)) { Error = list.Error };
    }

    public async Task<AreaHealth?> ConfigurationAsync(ZnodePath root, CancellationToken cancellationToken) =>
        await _rollouts.GetOrAdd(root, idle => new RolloutScan(client, root, applications).Start(work, idle)).GetAsync(cancellationToken) is { } scan
            ? new(
                $"{Count(scan.Items.Sum(static status => status.Instances.Count), "instance")} reporting",
                [.. scan.Items.Select(Check).OfType<Finding>()],
                scan.IsComplete,
                Gaps(scan))
            : null;

    private static string NameOf(LockContender contender) => ViewJson.Clip($"{contender.Identity} {contender.Application}".Trim());

    private static string? OldHolders(LockDescription[] locks, HashSet<ZnodePath> jobParents)
    {
        string[] holders =
        [
            .. from queue in locks
               where queue.Path.IsRoot || queue.Path.Parent.IsRoot || !jobParents.Contains(queue.Path.Parent.Parent)
               from holder in queue.Holders
               where holder.FencingToken != 0 && DateTimeOffset.UtcNow - holder.Since > LongWait
               orderby holder.Since
               select NameOf(holder) is "" ? queue.Path.Value : $"{queue.Path} ({NameOf(holder)})",
        ];
        return holders.Length == 0 ? null : $"{Count(holders.Length, "lock holder")} queued over a minute ago: {WorkFindings.Some(holders)}.";
    }

    private static Finding? CheckHolder(LockDescription queue, Dictionary<ZnodePath, RequestHold> overdue)
    {
        if (queue.Holders.FirstOrDefault() is not { } holder || !overdue.TryGetValue(holder.Path, out RequestHold? hold))
            return null;

        string text = $"The request {ViewJson.Clip(hold.Work.Name)} on {NameOf(holder)} keeps holding this lock, and blocks other callers.";
        return Found("locks", queue.Path.Value, text, isSevere: false) with { Path = queue.Path.Value, Since = hold.HeldSince };
    }

    private static Finding? Check(LockDescription queue)
    {
        // Skip waiters whose znodes could not be read. They have a fencing token of 0 and no creation time.
        if (queue.Waiters.FirstOrDefault(static waiter => waiter.FencingToken != 0) is not { } first || DateTimeOffset.UtcNow - first.Since < LongWait)
            return null;

        string holder = queue.Holders.FirstOrDefault() is { } known ? NameOf(known) : "";
        string text = $"{Count(queue.Waiters.Count(), "client")} waiting{(holder.Length > 0 ? $" for {holder}" : "")}.";
        return Found("locks", queue.Path.Value, text, isSevere: false) with { Path = queue.Path.Value, Since = first.Since };
    }

    private static Finding? Check(ServiceDescription service)
    {
        int available = service.Instances.Count(static instance => instance.IsAvailable);
        string text = Invariant($"{available} of {Count(service.Instances.Count, "instance")} available.");
        return available < service.Instances.Count
            ? Found("services", service.Name, text, isSevere: available == 0) with { Path = service.Path.Value }
            : null;
    }

    public static bool IsOverrunning(ScheduledJobStatus job) =>
        job.Runs is [{ Outcome: ScheduledJobOutcome.Running }, ..] && job.NextRun < DateTimeOffset.UtcNow;

    public static Finding? Check(ScheduledJobStatus job)
    {
        ScheduledJobRun? last = job.Runs.FirstOrDefault(static run => run.Outcome is not (ScheduledJobOutcome.Running or ScheduledJobOutcome.Interrupted));
        Finding? problem = job switch
        {
            { Problem: { } unreadable } => Found("jobs", job.Name, unreadable, isSevere: false),
            { IsCancellationRequested: true } => Found("jobs", job.Name, "The run was asked to stop, but has not ended.", isSevere: false),
            { IsPaused: true } => null,
            { Instances: 0 } => Found("jobs", job.Name, "No running instance has this job.", isSevere: true),
            _ when IsOverrunning(job) => Found("jobs", job.Name, "The run has outlasted its next occurrence.", isSevere: true) with { Since = job.NextRun },
            _ when last is not null && job.PendingRuns.Any(run => run.RetryTime is not null && run.ScheduledTime == last.ScheduledTime) =>
                Found("jobs", job.Name, "The last attempt failed. A retry is waiting.", isSevere: false) with { Since = last.StartTime },
            _ when last is { Outcome: not ScheduledJobOutcome.Succeeded } =>
                Found("jobs", job.Name, $"The last attempt did not succeed ({last.Outcome}).", isSevere: true) with { Since = last.StartTime },
            { NextRun: { } due, Runs: not [{ Outcome: ScheduledJobOutcome.Running }, ..] } when DateTimeOffset.UtcNow - due > LongWait =>
                Found("jobs", job.Name, "The run is overdue.", isSevere: false) with { Since = due },
            _ => null,
        };
        return problem is null ? null : problem with { Item = job.Name, Path = job.Path.Value };
    }

    private static Finding? Check(RootStatus root)
    {
        int rejected = root.Count(RolloutState.Rejected);
        int unknown = root.Count(RolloutState.Unknown);
        string? text = rejected > 0 ? $"{Count(rejected, "instance")} rejected the current values."
            : unknown > 0 ? $"{Count(unknown, "instance")} did not confirm the current values."
            : root.Warnings.Count > 0 ? $"{Count(root.Warnings.Count, "warning")} about keys that may not have their intended effect."
            : root.Problem;
        return text is null ? null : Found("configuration", root.Root.Value, text, isSevere: rejected > 0) with { Path = root.Root.Value };
    }

    private static string? Gaps<T>(ScanState<T> scan) =>
        scan.IsTruncated ? "The scan stopped at its limit, so not everything was checked."
        : scan.Skipped.Count > 0 ? $"{Count(scan.Skipped.Count, "znode")} skipped (no permission, or too many children): {scan.Skipped.Names}"
        : null;

    private static string? Gaps(EnsembleStatus status)
    {
        FaultTolerance tolerance = FaultTolerance.Of(status);
        return status.HasQuorum && tolerance.Failures is null
            ? tolerance.Summary
            : EnsembleRisks.Unverified(tolerance) ?? ServerChecks.WithoutMetrics(status)?.ToString();
    }

    private static Finding Found(string check, string subject, string message, bool isSevere) =>
        new(isSevere ? Severity.Error : Severity.Warning, check, message, Advice: "") { Subject = subject };
}
