using System.Reactive.Disposables;
using System.Reactive.Linq;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Cancels one attempt when it times out, an operator asks or its grace period ends, and reports an attempt that runs too long.</summary>
internal sealed class AttemptSupervisor(RecipeContext context, JobStore store, ScheduledJobRun run) : IDisposable
{
    /// <summary>The longest delay of a timer.</summary>
    public static readonly TimeSpan LongestDelay = TimeSpan.FromDays(49);

    // This token source is not disposed, because a timer may fire while the run ends.
    private readonly CancellationTokenSource _cancel = new();
    private readonly CompositeDisposable _triggers = [];
    private readonly HealthProblem _health = new(context.Client);
    private volatile string? _failure;

    public CancellationToken Token => _cancel.Token;

    /// <summary>Why the attempt counts as failed or canceled however the job ends, or null.</summary>
    public string? Failure => _failure;

    public void CancelOnShutdown(TimeSpan gracePeriod, CancellationToken stopping) =>
        _triggers.Add(stopping.UnsafeRegister(state => After(context.Time, gracePeriod, () => _ = _cancel.CancelAsync()), state: null));

    public void CancelAfter(TimeSpan timeout, TimeProvider time) => After(time, timeout, () => Fail($"The run timed out after {timeout:c}."));

    public void CancelOnRequest(IObservable<JobView?> views) =>
        _triggers.Add(views.Where(IsRequested).Take(1).Subscribe(_ => Fail(JobRecord.Canceled)));

    public void ReportOverrun(DateTimeOffset next, TimeProvider time) => After(time, next - run.StartTime, () =>
    {
        if (_health.Report($"A run of {store.Path} has outlasted its next occurrence."))
            context.Logger.JobOverran(store.Path.Name, run.ScheduledTime, next);
    });

    public void Dispose()
    {
        _triggers.Dispose();
        _health.Dispose();
    }

    private bool IsRequested(JobView? view)
    {
        try
        {
            return view?.Attempts is { } znode
                && JobAttempts.Parse(znode).Current is { IsCanceled: true } details
                && details.FencingToken == run.FencingToken;
        }
        catch (InvalidDataException)
        {
            // The job's health check reports the damage.
            return false;
        }
    }

    private void After(TimeProvider time, TimeSpan delay, Action action)
    {
        Action due = delay > LongestDelay ? () => After(time, delay - LongestDelay, action) : action;
        _triggers.Add(time.CreateTimer(_ => due(), state: null, delay > LongestDelay ? LongestDelay : delay, Timeout.InfiniteTimeSpan));
    }

    private void Fail(string reason)
    {
        _failure ??= reason;
        if (_health.Report($"A run of {store.Path} was canceled, but has not ended."))
            context.Logger.JobCanceled(store.Path.Name, run.ScheduledTime, reason);
        _ = _cancel.CancelAsync();
    }
}
