using System.Diagnostics;
using Coordination.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes;

/// <summary>Runs one attempt of the application's job in its own service scope and trace, and records the outcome.</summary>
internal sealed class JobExecutor(
    RecipeContext context,
    JobStore store,
    ScheduledJobOptions options,
    IServiceProvider services,
    Func<ScheduledJobContext, CancellationToken, Task> job)
{
    private readonly IHostApplicationLifetime? _lifetime = services.GetService<IHostApplicationLifetime>();
    private readonly TimeSpan _gracePeriod = GracePeriods.Resolve(options.GracePeriod, services);

    public JobFailures Failures { get; } = new();

    private string Name => store.Path.Name;

    /// <param name="record">The record in which the attempt was started.</param>
    /// <returns>Whether the job threw or timed out.</returns>
    public async Task<bool> RunAsync(JobRecord record, IFenced holder, IObservable<JobView?> views, CancellationToken stopping)
    {
        ScheduledJobRun run = record.Runs[0];
        Activity? activity = StartActivity(run);
        context.Logger.JobStarted(Name, run.Attempt, run.ScheduledTime, run.FencingToken);
        if (run is { Attempt: 1, IsManual: false })
            context.Metrics.JobStarted(Name, run.StartTime - run.ScheduledTime);

        // The grace period has its own supervisor, because it also limits the recording of the outcome.
        using var grace = new AttemptSupervisor(context, store, run);
        grace.CancelOnShutdown(_gracePeriod, stopping);
        long began = context.Time.GetTimestamp();
        (ScheduledJobOutcome outcome, Exception? error, string? reason) = await InvokeAsync(record, holder, views, stopping, grace.Token);
        TimeSpan duration = context.Time.GetElapsedTime(began);
        string? message = reason ?? (error is null ? null : Describe(error));
        if (error is not null)
            context.Logger.JobFailed(Name, run.ScheduledTime, error);

        Failures.Observe(record);
        bool hasFailed = outcome == ScheduledJobOutcome.Failed;
        if (hasFailed)
            Failures.Failed(Name, run, reason is null ? error!.GetType() : typeof(TimeoutException));
        else if (outcome == ScheduledJobOutcome.Succeeded)
            Failures.Succeeded();

        bool isRecorded = false;
        try
        {
            isRecorded = await TryRecordAsync(run with { Outcome = outcome, Duration = duration, Error = message }, holder, grace.Token);
        }
        finally
        {
            outcome = isRecorded ? outcome : ScheduledJobOutcome.Lost;
            context.Logger.JobEnded(Name, run.Attempt, run.ScheduledTime, duration, outcome);
            string tag = outcome.ToString().ToLowerInvariant();
            context.Metrics.JobEnded(Name, tag, duration);
            activity?.SetTag("coordination.outcome", tag).SetTag("error.type", error?.GetType().FullName)
                .SetStatus(outcome is ScheduledJobOutcome.Succeeded or ScheduledJobOutcome.Canceled ? ActivityStatusCode.Unset : ActivityStatusCode.Error, message);
            WorkSpans.Stop(activity);
        }

        return hasFailed && isRecorded;
    }

    /// <summary>Adds the innermost cause, because an outer message often only says to look there.</summary>
    private static string Describe(Exception error)
    {
        Exception cause = error;
        while (cause.InnerException is { } inner)
            cause = inner;
        return cause == error ? TextOf(error) : $"{TextOf(error)} Caused by {TextOf(cause)}";

        static string TextOf(Exception e) => JobRecord.Clip($"{e.GetType().Name}: {e.Message}");
    }

    private async Task<(ScheduledJobOutcome Outcome, Exception? Error, string? Reason)> InvokeAsync(
        JobRecord record, IFenced holder, IObservable<JobView?> views, CancellationToken stopping, CancellationToken graceEnded)
    {
        ScheduledJobRun run = record.Runs[0];
        using var supervisor = new AttemptSupervisor(context, store, run);
        supervisor.CancelOnRequest(views);
        if (options.Timeout is { } timeout)
            supervisor.CancelAfter(timeout, options.TimeProvider ?? context.Time);
        if (record.Details?.NextOccurrence is { } next)
            supervisor.ReportOverrun(next, options.TimeProvider ?? context.Time);

        using var canceled = CancellationTokenSource.CreateLinkedTokenSource(supervisor.Token, graceEnded);
        using CancellationTokenSource work = holder.CreateLinkedTokenSource(canceled.Token);
        using LockScope locks = LockScope.Enter(holder: null);
        locks.Work = new(LockWorkKind.Job, Name);
        Exception? error = null;
        try
        {
            await using AsyncServiceScope scope = services.CreateAsyncScope();
            var attempt = new ScheduledJobContext
            {
                Name = Name,
                ScheduledTime = run.ScheduledTime,
                Attempt = run.Attempt,
                IsManual = run.IsManual,
                Services = scope.ServiceProvider,
                Lock = holder,
            };
            work.Token.ThrowIfCancellationRequested();
            await job(attempt, work.Token);
            if (!IsCanceled())
                return (ScheduledJobOutcome.Succeeded, null, null);
        }
        catch (Exception e)
        {
            error = e;
        }

        // A job that returns after cancellation may have stopped early, so it does not count as complete.
        if (IsCanceled())
        {
            string? reason = supervisor.Failure;
            ScheduledJobOutcome outcome = reason switch
            {
                null => ScheduledJobOutcome.Interrupted,
                JobRecord.Canceled => ScheduledJobOutcome.Canceled,
                _ => ScheduledJobOutcome.Failed,
            };
            return (outcome, error is OperationCanceledException ? null : error, reason);
        }

        // A failure during shutdown is probably caused by a stopped dependency, so it counts as an interruption. Check ApplicationStopping
        // too, because the job can see that token canceled before the cancellation reaches the stopping token.
        bool isStopping = stopping.IsCancellationRequested || _lifetime?.ApplicationStopping.IsCancellationRequested == true;
        return (isStopping ? ScheduledJobOutcome.Interrupted : ScheduledJobOutcome.Failed, error, null);

        bool IsCanceled() => work.IsCancellationRequested || holder.HandleLostToken.IsCancellationRequested;
    }

    /// <returns>False if the attempt counts as lost.</returns>
    private async Task<bool> TryRecordAsync(ScheduledJobRun ended, IFenced holder, CancellationToken graceEnded)
    {
        DateTimeOffset now = options.TimeProvider?.GetUtcNow() ?? ended.StartTime + ended.Duration.GetValueOrDefault();

        // A success is recorded even without the lock, so that it is not repeated after an outage. A failure is not, because the outage
        // may have caused it.
        return await TryWriteAsync(holder, holder.HandleLostToken)
            || (ended.Outcome == ScheduledJobOutcome.Succeeded && await TryWriteAsync(guard: null, graceEnded));

        async Task<bool> TryWriteAsync(IFenced? guard, CancellationToken lost)
        {
            try
            {
                JobRecord? stored = await store.UpdateAsync(guard, record => record is null ? null : JobRules.End(record, ended, now, options), lost);
                return stored?.Runs.Any(run => run.FencingToken == ended.FencingToken && run.Duration is not null) == true;
            }
            catch (SessionLostException)
            {
                return false;
            }
        }
    }

    private Activity? StartActivity(ScheduledJobRun run) => WorkSpans.Start(context, "coordination.job.run")?
        .SetTag("coordination.job.name", Name)
        .SetTag("coordination.job.scheduled_time", $"{run.ScheduledTime:O}")
        .SetTag("coordination.job.attempt", run.Attempt)
        .SetTag("coordination.path", store.Path.Value);
}
