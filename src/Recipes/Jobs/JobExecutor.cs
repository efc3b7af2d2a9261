using System.Diagnostics;
using Coordination.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes;

/// <summary>Runs one attempt of the application's job in its own service scope and trace, and records the outcome.</summary>
internal sealed class JobExecutor(
    RecipeContext context,
    JobStore store,
    TimeSpan gracePeriod,
    IServiceScopeFactory scopes,
    IHostApplicationLifetime? lifetime,
    Func<ScheduledJobContext, CancellationToken, Task> job)
{
    private static readonly ActivitySource Activities = new(CoordinationDiagnostics.ActivitySourceName);

    private string Name => store.Path.Name;

    public async Task RunAsync(ScheduledJobRun run, IFenced holder, CancellationToken stopping)
    {
        Activity? activity = StartActivity(run);
        context.Logger.JobStarted(Name, run.Attempt, run.ScheduledTime, run.FencingToken);
        if (run is { Attempt: 1, IsManual: false })
            context.Metrics.JobStarted(Name, run.StartTime - run.ScheduledTime);

        long began = context.Time.GetTimestamp();
        (ScheduledJobOutcome outcome, Exception? error) = await InvokeAsync(run, holder, stopping);
        TimeSpan duration = context.Time.GetElapsedTime(began);
        string? message = error is null ? null : JobRecord.Clip($"{error.GetType().Name}: {error.Message}");
        if (error is not null)
            context.Logger.JobFailed(Name, run.ScheduledTime, error);

        bool isRecorded = false;
        try
        {
            isRecorded = await TryRecordAsync(run with { Outcome = outcome, Duration = duration, Error = message }, holder);
        }
        finally
        {
            outcome = isRecorded ? outcome : ScheduledJobOutcome.Lost;
            context.Logger.JobEnded(Name, run.Attempt, run.ScheduledTime, duration, outcome);
            string tag = outcome.ToString().ToLowerInvariant();
            context.Metrics.JobEnded(Name, tag, duration);
            activity?.SetTag("coordination.outcome", tag).SetTag("error.type", error?.GetType().FullName)
                .SetStatus(outcome == ScheduledJobOutcome.Succeeded ? ActivityStatusCode.Unset : ActivityStatusCode.Error, message);
            Stop(activity);
        }
    }

    private static void Stop(Activity? activity)
    {
        try
        {
            activity?.Dispose();
        }
        catch (Exception)
        {
            // An exception from a diagnostic listener must not affect the job.
        }
    }

    private async Task<(ScheduledJobOutcome Outcome, Exception? Error)> InvokeAsync(ScheduledJobRun run, IFenced holder, CancellationToken stopping)
    {
        // Do not dispose this token source, because the timer may fire while the run ends.
        var overdue = new CancellationTokenSource();
        using ITimer grace = context.Time.CreateTimer(
            static source => _ = ((CancellationTokenSource)source!).CancelAsync(), overdue, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        await using CancellationTokenRegistration stop = stopping.UnsafeRegister(_ => grace.Change(gracePeriod, Timeout.InfiniteTimeSpan), state: null);
        using CancellationTokenSource work = holder.CreateLinkedTokenSource(overdue.Token);
        Exception? error = null;
        try
        {
            await using AsyncServiceScope scope = scopes.CreateAsyncScope();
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
        }
        catch (Exception e)
        {
            error = e;
        }

        // A job that returns after cancellation may have stopped early, so it does not count as complete.
        if (work.IsCancellationRequested || holder.HandleLostToken.IsCancellationRequested)
            return (ScheduledJobOutcome.Interrupted, error is OperationCanceledException ? null : error);

        // A failure during shutdown is probably caused by a stopped dependency, so it counts as an interruption. Check ApplicationStopping
        // too, because the job can see that token canceled before the cancellation reaches the stopping token.
        bool isStopping = stopping.IsCancellationRequested || lifetime?.ApplicationStopping.IsCancellationRequested == true;
        return (error is null ? ScheduledJobOutcome.Succeeded
            : isStopping ? ScheduledJobOutcome.Interrupted
            : ScheduledJobOutcome.Failed, error);
    }

    /// <returns>False if the lock was lost. The next holder then records the attempt as lost.</returns>
    private async Task<bool> TryRecordAsync(ScheduledJobRun ended, IFenced holder)
    {
        try
        {
            JobRecord? stored = await store.UpdateAsync(
                holder, record => record?.RunOf(ended.FencingToken) is null ? record : record.WithEndedRun(ended));
            return stored?.Runs.Any(run => run.FencingToken == ended.FencingToken && run.Outcome == ended.Outcome) == true;
        }
        catch (SessionLostException)
        {
            return false;
        }
    }

    private Activity? StartActivity(ScheduledJobRun run)
    {
        try
        {
            return (context.Traces ? Activities.StartActivity("coordination.job.run") : null)?
                .SetTag("coordination.job.name", Name)
                .SetTag("coordination.job.scheduled_time", $"{run.ScheduledTime:O}")
                .SetTag("coordination.job.attempt", run.Attempt)
                .SetTag("coordination.path", store.Path.Value);
        }
        catch (Exception)
        {
            return null;
        }
    }
}
