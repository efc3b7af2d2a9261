using System.Diagnostics;
using System.Text;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// Runs one job on one instance. The instance holds the job's lock only while it changes the record or runs an attempt, and never queues
/// for it. An idle instance that hangs therefore cannot delay the job.
/// </summary>
internal sealed class JobRunner : IHostedWork
{
    /// <summary>How long an instance that finished its run during an outage has to record that, once its old session has ended.</summary>
    private static readonly TimeSpan LateResult = TimeSpan.FromMilliseconds(500);
    private static readonly CreateOptions Ephemeral = new() { Kind = CreateKind.Ephemeral, CreateParents = true };

    private readonly RecipeContext _context;
    private readonly JobStore _store;
    private readonly JobRules _rules;
    private readonly JobClock _clock;
    private readonly JobWatch _watch;
    private readonly JobExecutor _executor;
    private readonly JobApplications _applications;
    private readonly DistributedLock _lock;
    private readonly string _identity;
    private readonly BackgroundLoop _steps;
    private readonly BackgroundLoop _watching;
    private DateTimeOffset? _testStart;
    private bool _hasRegistered;
    private bool _isStandingBy;
    private bool _isAhead;
    private bool _hasWarnedOfClock;
    private bool _hasFailed;

    public JobRunner(
        RecipeContext context,
        JobStore store,
        JobSchedule schedule,
        ScheduledJobOptions options,
        LockOptions locks,
        JobExecutor executor,
        JobApplications applications)
    {
        _applications = applications;
        (_context, _store, _executor) = (context, store, executor);
        _identity = locks.Identity ?? RecipeContext.DefaultIdentity;
        _rules = new(schedule, options.SkipMissedRuns, _identity);
        _clock = new(context.Time, options.TimeProvider);
        _watch = new(context, store, _clock);
        _lock = new(context, Name, store.LockPath, locks.AsPartOf(RecipeNames.Job));
        (_steps, _watching) = (NewLoop(), NewLoop());

        BackgroundLoop NewLoop() => new(context.Client, context.Time, $"Scheduling {store.Path}", error => context.Logger.JobBlocked(Name, error));
    }

    public string Name => _store.Path.Name;

    public RecipeContext Context => _context;

    private string InstanceName => _rules.InstanceName + _applications.Suffix;

    public void ReportLate() => _context.Logger.JobLate(Name);

    /// <summary>Starts the job's loop. The task completes after the token is canceled and the current attempt has ended.</summary>
    public Task Start(CancellationToken stopping)
    {
        // With a test clock, schedule the first run from this moment. The test may advance its clock before the job record is created, and
        // a run that becomes due in between must not be missed.
        _testStart = _clock.Now;
        return Task.Run(() => RunAsync(stopping), CancellationToken.None);
    }

    /// <summary>Describes what is wrong with the job, without a request to the servers. Returns null if the job is healthy.</summary>
    public string? Diagnose()
    {
        if ((_watching.Failure ?? _steps.Failure) is { } failure)
            return failure is CoordinationException or InvalidDataException ? failure.Message : $"It cannot run: {failure.GetType().Name}.";
        if (_watch.View is not { } view)
            return "Its state is unknown because the client is not connected.";

        try
        {
            return _applications.Problem ?? (view.ReadRecord() is { } record ? JobHealthCheck.Diagnose(record, _clock.Now) : null);
        }
        catch (InvalidDataException e)
        {
            return e.Message;
        }
    }

    /// <summary>Describes the job if it keeps failing on this instance and is not paused. Otherwise, returns null.</summary>
    public string? DescribeFailure()
    {
        if (_executor.Failures.Reported is null)
            return null;

        JobRecord? record = null;
        try
        {
            record = _watch.View?.ReadRecord();
        }
        catch (InvalidDataException)
        {
            // A damaged record proves no recovery.
        }

        _executor.Failures.Observe(record);
        return record is not { Paused: true } && _executor.Failures.Reported is { } failure
            ? Invariant($"The job {failure.Name} has been failing since {failure.Since:u} ({failure.Exception}).")
            : null;
    }

    private async Task RunAsync(CancellationToken stopping)
    {
        // Start a new trace for each run, instead of joining the trace of the host's startup.
        Activity.Current = null;
        using (_steps)
        using (_watching)
        using (_applications)
        using (_watch.Views.Subscribe(view => _applications.Check(view?.Instances ?? [])))
        using (_watch.Start(_watching))
        {
            while (!stopping.IsCancellationRequested)
            {
                try
                {
                    await StepAsync(stopping);
                }
                catch (Exception e)
                {
                    if (!stopping.IsCancellationRequested)
                        Report(e);
                    await Task.Delay(BackgroundLoop.RetryDelay, _context.Time, stopping).ConfigureAwait(RetryRules.NoThrow);
                }
            }
        }

        if (_hasRegistered)
            await _context.Cleanups.WaitAsync(DeregisterAsync(), CancellationToken.None);
    }

    private async Task StepAsync(CancellationToken stopping)
    {
        JobView? view = _watch.View;
        if (view is not null && !view.Instances.Contains(InstanceName, StringComparer.Ordinal))
            await RegisterAsync(stopping);
        if (!HasWork(view, out DateTimeOffset? due))
        {
            await _watch.WaitAsync(due, stopping);
            return;
        }

        bool isLost = view!.ReadRecord()?.Unfinished is { Outcome: ScheduledJobOutcome.Running };
        if (!_clock.IsReplaced && (isLost || _hasFailed || !_clock.NeedsSample))
        {
            TimeSpan headStart = _hasFailed ? _rules.HeadStartOfOthers(view.Instances, _clock.Now!.Value) : TimeSpan.Zero;
            TimeSpan spread = JobRules.Spread * Random.Shared.NextDouble();
            await Task.Delay((isLost ? LateResult : TimeSpan.Zero) + headStart + spread, _context.Time, stopping);

            // If the record has changed, a different run may be due now, for which the others have had no head start.
            if (!HasWork(_watch.View, out _) || (_hasFailed && _watch.View?.State?.Stat.Mzxid != view.State?.Stat.Mzxid))
                return;
        }

        bool wasJustLocked = _watch.WasJustLocked;
        await using IDistributedLockHandle? handle = await TryLockAsync(stopping);
        if (handle is not null && await AdvanceAsync(handle, wasJustLocked, stopping) is { } started)
            _hasFailed = await _executor.RunAsync(started, handle, _watch.Views, stopping);
    }

    /// <summary>Whether to try to acquire the job's lock now. If not, <paramref name="due"/> is the time of the next check.</summary>
    private bool HasWork(JobView? view, out DateTimeOffset? due)
    {
        due = null;
        if (view is null or { IsLocked: true })
            return false;

        JobRecord? record = view.ReadRecord();
        _executor.Failures.Observe(record);
        WarnIfAhead(record);
        bool wasStandingBy = _isStandingBy;
        _isStandingBy = !_rules.MayRun(record, view.Instances);
        if (_isStandingBy && !wasStandingBy)
            _context.Logger.JobStandingBy(Name, record!.Schedule, record.TimeZone ?? "UTC");
        if (!_isStandingBy
            && (record is null || _clock.NeedsSample || _rules.Advance(record, _clock.Now!.Value, fencingToken: -1) != record))
        {
            return true;
        }

        _steps.Succeeded();
        due = _isStandingBy ? null : JobRules.NextDue(record!);
        return false;
    }

    private async Task<IDistributedLockHandle?> TryLockAsync(CancellationToken stopping)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        _clock.BeginSample();
        return await _lock.TryAcquireAsync(TimeSpan.Zero, stopping);
    }

    /// <summary>Advances the job's stored schedule to the current time and claims an attempt if one is due. Requires the job's lock.</summary>
    /// <returns>The record with the attempt that this instance must now run, or null if there is none.</returns>
    private async Task<JobRecord?> AdvanceAsync(IDistributedLockHandle handle, bool wasJustLocked, CancellationToken stopping)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        if (await _context.Client.ExistsAsync(handle.HolderPath!.Value, stopping) is not { } holder)
            return null;

        DateTimeOffset now = _clock.EndSample(DateTimeOffset.FromUnixTimeMilliseconds(holder.Ctime));
        WarnOfClock(now);
        IReadOnlyList<string> instances = await JobStore.ListAsync(_context.Client, _store.InstancesPath, stopping);
        JobRecord? before = null;
        JobRecord? after = await _store.UpdateAsync(handle, record =>
        {
            if (!_rules.MayRun(record, instances))
                return record;
            record ??= _rules.Create(_testStart ?? now);
            before ??= record;
            return _rules.Advance(record, now, handle.FencingToken, wasJustLocked);
        }, handle.HandleLostToken);
        _steps.Succeeded();
        _testStart = null;
        ScheduledJobRun? run = after?.RunOf(handle.FencingToken);
        if (before is not null && after is not null)
            LogChanges(before, after, run, now);
        return run is null ? null : after;
    }

    private void LogChanges(JobRecord before, JobRecord after, ScheduledJobRun? run, DateTimeOffset now)
    {
        ScheduledJobRun? earlier = after.Runs.FirstOrDefault(attempt => attempt.FencingToken == before.Unfinished?.FencingToken);
        if (earlier is { Error: JobRules.Skipped } or { Outcome: ScheduledJobOutcome.Canceled })
        {
            _context.Logger.JobCanceled(Name, earlier.ScheduledTime, earlier.Error ?? JobRecord.Canceled);
        }
        else if (before.Runs is [{ Outcome: ScheduledJobOutcome.Running } lost, ..])
        {
            if (before.Losses + 1 < JobRules.MaxLosses)
            {
                _context.Logger.JobAttemptLost(Name, lost.Attempt, lost.ScheduledTime, lost.Instance);
            }
            else
            {
                _context.Logger.JobAbandoned(Name, lost.ScheduledTime, JobRules.MaxLosses);
                _context.Metrics.JobAbandoned(Name);
            }
        }

        bool isRescheduled = before.Schedule != after.Schedule || before.TimeZone != after.TimeZone;
        if (isRescheduled)
            _context.Logger.JobRescheduled(Name, after.Schedule, after.TimeZone ?? "UTC");
        if (isRescheduled && before.Next <= now)
            _context.Logger.JobRunsMissed(Name, before.Next.GetValueOrDefault(), after.Next);
        else if (before.Next is { } first && before.Last != after.Last && run?.ScheduledTime != first)
            _context.Logger.JobRunsMissed(Name, first, run?.ScheduledTime ?? after.Next);
    }

    private void WarnOfClock(DateTimeOffset now)
    {
        TimeSpan difference = (_context.Time.GetUtcNow() - now).Duration();
        if (_clock.IsReplaced || _hasWarnedOfClock || difference <= JobRules.Tolerance)
            return;

        _hasWarnedOfClock = true;
        _context.Logger.JobClockDiffers(difference, Name);
    }

    private void WarnIfAhead(JobRecord? record)
    {
        bool wasAhead = _isAhead;
        DateTimeOffset? last = record?.Last;
        _isAhead = last - _clock.Now > JobRules.Tolerance;
        if (_isAhead && !wasAhead)
            _context.Logger.JobAhead(Name, last, _store.StatePath.Value);
    }

    /// <summary>Reports an error, except for a lost connection, which the client's log and health check already show.</summary>
    private void Report(Exception error)
    {
        if (error is CoordinationException && RetryRules.IsTransient(error))
            _context.Logger.WaitInterrupted(_store.Path, error);
        else
            _steps.Failed(error);
    }

    private async Task RegisterAsync(CancellationToken stopping)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        _hasRegistered = true;
        try
        {
            await _context.Client.CreateAsync(_store.InstancesPath / InstanceName, Encoding.UTF8.GetBytes(_identity), Ephemeral, stopping);
            _steps.Succeeded();
        }
        catch (ZnodeExistsException)
        {
            // This instance is already registered, so the view was out of date. If the znode belongs to an earlier session, its deletion
            // triggers another registration.
        }
    }

    private async Task DeregisterAsync()
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        await _context.Client.DeleteAsync(
            _store.InstancesPath / InstanceName, options: new() { Guaranteed = true }, cancellationToken: CancellationToken.None);
    }
}
