using System.Globalization;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>The health checks of the overview page. A check returns null until it has a result.</summary>
internal sealed class HealthChecks(
    ICoordinationClient client, RecipeScans scans, ApplicationScans applications, InheritanceStatus inheritance, BackgroundWork work)
{
    private const int MaxLag = 10_000;

    private static readonly TimeSpan LongWait = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan CertificateNotice = TimeSpan.FromDays(14);

    private readonly IdleCache<Scan<RootStatus>> _rollouts = new(work, ApplicationScans.MaxViewed);

    public async Task<AreaHealth?> EnsembleAsync(CancellationToken cancellationToken)
    {
        EnsembleStatus status = await client.GetEnsembleStatusAsync(EnsembleView.Probe, cancellationToken);
        int reporting = status.Servers.Count(static server => server.Role != ServerRole.Unreachable);

        // If no server reports its status although the session is connected, the servers are running but block the status command.
        if (reporting == 0 && client.ConnectionProblem is null)
            throw new RequestRejectedException(status: 503, $"No server reports its status. {status.Servers.Select(static server => server.Problem).FirstOrDefault()}");

        List<Problem> problems = status.HasQuorum ? [] : [new("Quorum", "No server accepts writes.", IsSevere: true)];
        problems.AddRange(status.Servers.Select(Check).OfType<Problem>());
        problems.AddRange(EnsembleRisks.Find(status).Select(static risk => new Problem("Members", risk.ToString(), risk.IsSevere)));
        FaultTolerance tolerance = FaultTolerance.Of(status);
        if (status.Leader is not null && tolerance.Failures == 0)
            problems.Add(new("Fault tolerance", tolerance.Summary, IsSevere: false));
        if (status.HasQuorum && applications.Under(ZnodePath.Root).HasRegistered)
        {
            problems.AddRange((await inheritance.NotEnforcingAsync(cancellationToken)).Select(static server => new Problem(
                server, "The server does not report that it enforces inherited ACLs, so applications may read each other's znodes.", IsSevere: true)));
        }

        string? gap = status.HasQuorum && tolerance.Failures is null ? tolerance.Summary : EnsembleRisks.Unverified(tolerance);
        return new(Invariant($"{reporting} of {Count(status.Servers.Count, "server")} reporting"), problems, Note: gap);
    }

    public async Task<AreaHealth?> LocksAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await scans.QueuesAsync(root, cancellationToken) is not { } scan)
            return null;

        // Skip elections, because their participants normally wait for a long time.
        LockDescription[] locks = [.. scan.Items.Where(queue => !scans.IsElection(queue))];
        string summary = $"{Count(locks.Length, "lock")}, {Count(locks.Sum(static queue => queue.Waiters.Count()), "waiter")}";
        return new(summary, [.. locks.Select(Check).OfType<Problem>()], scan.IsComplete, Gaps(scan));
    }

    public async Task<AreaHealth?> ServicesAsync(ZnodePath root, CancellationToken cancellationToken) =>
        await scans.ServicesAsync(root, cancellationToken) is var (scan, searchStopped)
            ? new(
                $"{Count(scan.Items.Count, "service")}, {Count(scan.Items.Sum(static service => service.Instances.Count), "instance")}",
                [.. scan.Items.Select(Check).OfType<Problem>()],
                scan.IsComplete,
                Gaps(scan with { IsTruncated = scan.IsTruncated || searchStopped }))
            : null;

    public async Task<AreaHealth?> JobsAsync(ZnodePath root, CancellationToken cancellationToken)
    {
        if (await applications.JobsAsync(root, cancellationToken) is not var (list, scan))
            return null;

        string summary = $"{Count(list.Jobs.Count, "job")}, {list.Jobs.Count(static job => job.IsPaused)} paused";
        return new(summary, [.. list.Jobs.Select(Check).OfType<Problem>()], scan.IsComplete, Gaps(scan)) { Error = list.Error };
    }

    public async Task<AreaHealth?> ConfigurationAsync(ZnodePath root, CancellationToken cancellationToken) =>
        await _rollouts.GetOrAdd(root, idle => new RolloutScan(client, root, applications).Start(work, idle)).GetAsync(cancellationToken) is { } scan
            ? new(
                $"{Count(scan.Items.Sum(static status => status.Instances.Count), "instance")} reporting",
                [.. scan.Items.Select(Check).OfType<Problem>()],
                scan.IsComplete,
                Gaps(scan))
            : null;

    private static Problem? Check(EnsembleServer server) => server switch
    {
        { Role: ServerRole.Unreachable or ServerRole.NotServing } => new(server.Address, server.Problem ?? "The server is not serving.", IsSevere: true),
        { Role: ServerRole.ReadOnly } => new(server.Address, "The server has no leader and serves only reads.", IsSevere: true),
        { Lag: > MaxLag and long lag } => new(server.Address, $"The server is {Count(lag, "transaction")} behind the leader.", IsSevere: false),
        { CertificateExpiry: { } expiry } when expiry - DateTimeOffset.UtcNow < CertificateNotice =>
            new(server.Address, $"The server's certificate expires on {expiry.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)}.", IsSevere: false),
        _ => null,
    };

    private static Problem? Check(LockDescription queue)
    {
        // Skip waiters whose znodes could not be read. They have a fencing token of 0 and no creation time.
        if (queue.Waiters.FirstOrDefault(static waiter => waiter.FencingToken != 0) is not { } first || DateTimeOffset.UtcNow - first.Since < LongWait)
            return null;

        string holder = queue.Holders.FirstOrDefault() is { } known ? $"{ReleaseRequests.IdentityOf(known)} {known.Application}".Trim() : "";
        string text = $"{Count(queue.Waiters.Count(), "client")} waiting{(holder.Length > 0 ? $" for {ViewJson.Clip(holder)}" : "")}.";
        return new(queue.Path.Value, text, IsSevere: false) { Path = queue.Path.Value, Since = first.Since };
    }

    private static Problem? Check(ServiceDescription service) =>
        service.Instances.Count(static instance => instance.IsAvailable) is var available && available < service.Instances.Count
            ? new(service.Name,
                Invariant($"{available} of {Count(service.Instances.Count, "instance")} available."),
                IsSevere: available == 0)
            { Path = service.Path.Value }
            : null;

    public static bool IsOverrunning(ScheduledJobStatus job) =>
        job.Runs is [{ Outcome: ScheduledJobOutcome.Running }, ..] && job.NextRun < DateTimeOffset.UtcNow;

    public static Problem? Check(ScheduledJobStatus job)
    {
        ScheduledJobRun? last = job.Runs.FirstOrDefault(static run => run.Outcome is not (ScheduledJobOutcome.Running or ScheduledJobOutcome.Interrupted));
        Problem? problem = job switch
        {
            { Problem: { } unreadable } => new(job.Name, unreadable, IsSevere: false),
            { IsCancellationRequested: true } => new(job.Name, "The run was asked to stop, but has not ended.", IsSevere: false),
            { IsPaused: true } => null,
            { Instances: 0 } => new(job.Name, "No running instance has this job.", IsSevere: true),
            _ when IsOverrunning(job) => new(job.Name, "The run has outlasted its next occurrence.", IsSevere: true) { Since = job.NextRun },
            _ when last is not null && job.PendingRuns.Any(run => run.RetryTime is not null && run.ScheduledTime == last.ScheduledTime) =>
                new(job.Name, "The last attempt failed. A retry is waiting.", IsSevere: false) { Since = last.StartTime },
            _ when last is { Outcome: not ScheduledJobOutcome.Succeeded } =>
                new(job.Name, $"The last attempt did not succeed ({last.Outcome}).", IsSevere: true) { Since = last.StartTime },
            { NextRun: { } due, Runs: not [{ Outcome: ScheduledJobOutcome.Running }, ..] } when DateTimeOffset.UtcNow - due > LongWait =>
                new(job.Name, "The run is overdue.", IsSevere: false) { Since = due },
            _ => null,
        };
        return problem is null ? null : problem with { Item = job.Name, Path = job.Path.Value };
    }

    private static Problem? Check(RootStatus root)
    {
        int rejected = root.Count(RolloutState.Rejected);
        int unknown = root.Count(RolloutState.Unknown);
        string? text = rejected > 0 ? $"{Count(rejected, "instance")} rejected the current values."
            : unknown > 0 ? $"{Count(unknown, "instance")} did not confirm the current values."
            : root.Warnings.Count > 0 ? $"{Count(root.Warnings.Count, "warning")} about keys that may not have their intended effect."
            : root.Problem;
        return text is null ? null : new(root.Root.Value, text, IsSevere: rejected > 0) { Path = root.Root.Value };
    }

    private static string? Gaps<T>(ScanState<T> scan) =>
        scan.IsTruncated ? "The scan stopped at its limit, so not everything was checked."
        : scan.Skipped.Count > 0 ? $"{Count(scan.Skipped.Count, "znode")} skipped (no permission, or too many children): {scan.Skipped.Names}"
        : null;

    private static string Count(long number, string noun) => string.Create(CultureInfo.InvariantCulture, $"{number:N0} {noun}{(number == 1 ? "" : "s")}");
}
