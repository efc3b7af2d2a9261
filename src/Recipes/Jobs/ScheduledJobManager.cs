using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Reads and controls scheduled jobs. It works in any process, whether or not that process runs the jobs.</summary>
/// <param name="client">The client.</param>
/// <param name="basePath">The <see cref="ScheduledJobOptions.BasePath"/> of the jobs.</param>
public sealed class ScheduledJobManager(ICoordinationClient client, string basePath = ScheduledJobOptions.DefaultBasePath)
{
    private const int MaxInFlight = 64;

    private readonly RecipeContext _context = RecipeContext.Of(client);

    /// <summary>Gets the parent path of the jobs.</summary>
    public ZnodePath BasePath { get; } = basePath;

    /// <summary>Lists the jobs, sorted by name. A job that cannot be read has a <see cref="ScheduledJobStatus.Problem"/>.</summary>
    /// <param name="cancellationToken">A token that cancels the operation.</param>
    /// <returns>The jobs.</returns>
    public async Task<IReadOnlyList<ScheduledJobStatus>> ListAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        List<ScheduledJobStatus> jobs = [];
        IReadOnlyList<string> names = await JobStore.ListAsync(_context.Client, BasePath, cancellationToken);
        foreach (string[] batch in names.Order(StringComparer.Ordinal).Chunk(MaxInFlight))
            jobs.AddRange((await Task.WhenAll(batch.Select(TryReadAsync))).OfType<ScheduledJobStatus>());
        return jobs;

        async Task<ScheduledJobStatus?> TryReadAsync(string name)
        {
            try
            {
                return await ReadAsync(new(_context, BasePath / name), cancellationToken);
            }
            catch (Exception e) when (e is AccessDeniedException or InvalidDataException)
            {
                return new(BasePath / name) { Problem = e.Message };
            }
        }
    }

    /// <summary>Reads one job.</summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="cancellationToken">A token that cancels the operation.</param>
    /// <returns>The job, or <see langword="null"/> if no instance has ever registered it.</returns>
    /// <exception cref="InvalidDataException">The job's record is damaged, or a newer release wrote it.</exception>
    public async Task<ScheduledJobStatus?> GetAsync(string name, CancellationToken cancellationToken = default)
    {
        JobStore store = StoreOf(name);
        await LeaveContext.Now();
        return await ReadAsync(store, cancellationToken);
    }

    /// <summary>
    /// Requests one extra run, even if the job is paused. It starts when no other run is in progress. Requests that arrive before it starts
    /// are merged.
    /// </summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="cancellationToken">A token that cancels the wait. The change can still be applied.</param>
    /// <returns>The job after the change. The task does not wait for the run.</returns>
    /// <exception cref="ZnodeNotFoundException">The job does not exist.</exception>
    public Task<ScheduledJobStatus> TriggerAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAsync(StoreOf(name), static record => record with { Triggered = true }, cancellationToken);

    /// <summary>Skips the job's occurrences until it is resumed, and withdraws waiting triggers and reruns. A run in progress continues.</summary>
    /// <inheritdoc cref="TriggerAsync" path="/*[not(self::summary)]"/>
    public Task<ScheduledJobStatus> PauseAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAsync(StoreOf(name), JobRequests.Pause, cancellationToken);

    /// <summary>Resumes a paused job with its next occurrence.</summary>
    /// <inheritdoc cref="TriggerAsync" path="/*[not(self::summary)]"/>
    public Task<ScheduledJobStatus> ResumeAsync(string name, CancellationToken cancellationToken = default) =>
        ChangeAsync(StoreOf(name), static record => record with { Paused = false }, cancellationToken);

    /// <summary>
    /// Cancels the run in progress, which is then neither retried nor repeated. Without one, withdraws the waiting runs. A job can ignore
    /// its token, so wait until <see cref="ScheduledJobStatus.IsCancellationRequested"/> is false.
    /// </summary>
    /// <exception cref="InvalidOperationException">There is nothing to cancel.</exception>
    /// <inheritdoc cref="TriggerAsync" path="/*[not(self::summary)]"/>
    public Task<ScheduledJobStatus> CancelAsync(string name, CancellationToken cancellationToken = default) =>
        RequestAsync(StoreOf(name), JobRequests.Cancel, cancellationToken);

    /// <summary>Requests a run with the scheduled time of a past occurrence, even if the job is paused.</summary>
    /// <param name="name">The name of the job.</param>
    /// <param name="scheduledTime">The time of the occurrence.</param>
    /// <param name="cancellationToken">A token that cancels the wait. The change can still be applied.</param>
    /// <returns>The job after the change. The task does not wait for the run.</returns>
    /// <exception cref="ArgumentException">The time is not a past occurrence.</exception>
    /// <exception cref="InvalidOperationException">100 runs are already waiting.</exception>
    /// <exception cref="ZnodeNotFoundException">The job does not exist.</exception>
    public Task<ScheduledJobStatus> RerunAsync(string name, DateTimeOffset scheduledTime, CancellationToken cancellationToken = default) =>
        RequestAsync(StoreOf(name), (record, _) => JobRequests.Rerun(record, scheduledTime, _context.Time.GetUtcNow()), cancellationToken);

    private async Task<ScheduledJobStatus> RequestAsync(
        JobStore store, Func<JobRecord, IReadOnlyList<string>, JobRecord> request, CancellationToken cancellationToken)
    {
        await LeaveContext.Now();

        // A refusal writes nothing, so it must not rest on a lagging server.
        await _context.Client.SyncAsync(store.Path, cancellationToken);
        IReadOnlyList<string> instances = await JobStore.ListAsync(_context.Client, store.InstancesPath, cancellationToken);
        return await ChangeAsync(store, record => request(record, instances), cancellationToken);
    }

    private JobStore StoreOf(string name)
    {
        JobStore.CheckName(name);
        return new(_context, BasePath / name);
    }

    private async Task<ScheduledJobStatus?> ReadAsync(JobStore store, CancellationToken cancellationToken)
    {
        while (await _context.Client.TryGetAsync(store.StatePath, cancellationToken) is { } znode)
        {
            JobRecord record = JobRecord.Parse(znode, await _context.Client.TryGetAsync(store.AttemptsPath, cancellationToken));
            ZnodeStat? instances = await _context.Client.ExistsAsync(store.InstancesPath, cancellationToken);

            // A running attempt with no live instance is reported as lost. However, the last instance may have recorded its outcome and
            // stopped between the two reads above, so start over if the record has changed since.
            if (instances is { NumChildren: > 0 } || record.Runs is not [{ Outcome: ScheduledJobOutcome.Running }, ..]
                || (await _context.Client.ExistsAsync(store.StatePath, cancellationToken))?.Mzxid == znode.Stat.Mzxid)
            {
                return Describe(store, record, instances);
            }
        }

        return null;
    }

    private async Task<ScheduledJobStatus> ChangeAsync(JobStore store, Func<JobRecord, JobRecord> change, CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        ZnodeStat? instances = await _context.Client.ExistsAsync(store.InstancesPath, cancellationToken);
        while (true)
        {
            Znode znode = await _context.Client.TryGetAsync(store.StatePath, cancellationToken) ?? throw new ZnodeNotFoundException(store.StatePath);
            Znode? attempts = await _context.Client.TryGetAsync(store.AttemptsPath, cancellationToken);

            // Write the record even if it is unchanged. The read may come from a lagging server, and the write's version check detects
            // that.
            JobRecord before = JobRecord.Parse(znode, attempts);
            JobRecord record = change(before);
            bool isWritten = record.Attempts == before.Attempts
                ? await _context.Client.TrySetAsync(store.StatePath, record.ToBytes(), znode.Stat.Version, cancellationToken) is not null
                : await TrySetBothAsync(store, record, znode.Stat.Version, hasAttempts: attempts is not null, cancellationToken);
            if (isWritten)
                return Describe(store, record, instances);
        }
    }

    private async Task<bool> TrySetBothAsync(JobStore store, JobRecord record, int version, bool hasAttempts, CancellationToken cancellationToken)
    {
        IZnodeTransaction write = _context.Client.BeginTransaction().Set(store.StatePath, record.ToBytes(), version);
        write = hasAttempts
            ? write.Set(store.AttemptsPath, record.Attempts.ToBytes())
            : write.Create(store.AttemptsPath, record.Attempts.ToBytes(), new() { Acl = await AclOfStateAsync(store, cancellationToken) });
        TransactionOutcome outcome = await write.TryCommitAsync(cancellationToken);
        return outcome.Error is ErrorCode.Ok or ErrorCode.BadVersion or ErrorCode.NoNode or ErrorCode.NodeExists
            ? outcome.Committed
            : throw new CoordinationException(outcome.Error, $"The server rejected the change of {store.Path}: {outcome.Error}.", store.Path);
    }

    /// <summary>An operator's default ACL could lock the job's instances out of a new znode, and so would a copy of a masked ACL.</summary>
    private async Task<IReadOnlyList<Acl>> AclOfStateAsync(JobStore store, CancellationToken cancellationToken)
    {
        IReadOnlyList<Acl> acl = (await _context.Client.GetAclAsync(store.StatePath, cancellationToken)).Entries;
        return acl.Any(static entry => entry.Scheme == "digest" && entry.Id?.EndsWith(":x", StringComparison.Ordinal) == true)
            ? throw new AccessDeniedException(
                store.StatePath, $"Cannot copy the ACL of {store.StatePath} to {store.AttemptsPath}. Grant this client the ADMIN permission on it.")
            : acl;
    }

    private static ScheduledJobStatus Describe(JobStore store, JobRecord record, ZnodeStat? instances)
    {
        // If no instance is alive, an attempt that is recorded as running was lost, but no instance is left to update the record.
        int count = instances?.NumChildren ?? 0;
        if (count == 0 && record.Runs is [{ Outcome: ScheduledJobOutcome.Running } run, ..])
            record = record.WithEndedRun(run with { Outcome = ScheduledJobOutcome.Lost });
        AttemptDetails? running = record.Unfinished is { Outcome: ScheduledJobOutcome.Running } ? record.Details : null;
        return new(store.Path)
        {
            Schedule = record.Schedule,
            TimeZone = record.TimeZone,
            NextRun = record.Paused ? record.Next : record.Next ?? running?.NextOccurrence,
            IsCancellationRequested = running is { IsCanceled: true },
            PendingRuns = [.. record.Attempts.Pending.Select(static due => new ScheduledJobPendingRun(due.ScheduledTime, due.Attempt, due.RetryTime))],
            IsPaused = record.Paused,
            IsTriggered = record.Triggered,
            Instances = count,
            Runs = record.Runs,
            LastFailure = record.LastFailure,
        };
    }
}
