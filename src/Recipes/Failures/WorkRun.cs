namespace Coordination.Recipes;

/// <summary>One run of a leader's or a partition's work. It passes the run's reports and its end to the <see cref="FailureTracker"/>.</summary>
internal sealed class WorkRun(RecipeContext context, FailureTracker tracker, string name, CancellationToken lost, CancellationToken endRequested)
{
    private readonly Lock _gate = new();
    private long _attemptBegan = context.Time.GetTimestamp();
    private volatile bool _mayHaveStreak = tracker.HasStreak(name);
    private Exception? _reported;
    private bool _hasEnded;

    /// <summary>Runs the work, and records how it ends. Its exception is passed on.</summary>
    public async Task RunAsync(Func<Task> work)
    {
        using ITimer? recovery = tracker.StartRecovery(name);
        Exception? failure = null;
        try
        {
            await work();
        }
        catch (Exception e) when (!endRequested.IsCancellationRequested)
        {
            // Database drivers report a cancellation with their own exception types, so the token decides and not the type.
            failure = e;
            throw;
        }
        finally
        {
            End(failure);
        }
    }

    /// <summary>Records a failure that the work has caught, or a success if it is null. A success of healthy work takes no lock.</summary>
    public void Report(Exception? failure)
    {
        if (failure is null && !_mayHaveStreak)
            return;

        bool beginsToFail = false;
        lock (_gate)
        {
            if (_hasEnded || lost.IsCancellationRequested || endRequested.IsCancellationRequested)
                return;

            _reported = failure;
            _mayHaveStreak = failure is not null;
            if (failure is null)
                tracker.Forget(name);
            else
                beginsToFail = Count(failure);
        }

        if (!beginsToFail)
            return;

        string work = name == FailureTracker.Term ? "The leader" : $"Partition {name}";
        context.Logger.WorkKeepsFailing(work, tracker.Path, failure!);
    }

    /// <summary>Records the end of the run. Later reports are ignored.</summary>
    /// <param name="failure">The exception that ended the run, or null.</param>
    public void End(Exception? failure)
    {
        lock (_gate)
        {
            if (_hasEnded)
                return;

            _hasEnded = true;
            if (lost.IsCancellationRequested)
            {
                // A run that has lost its lock proves nothing about earlier runs, but its own reports end with the lock.
                if (_reported is not null)
                    tracker.Forget(name);
            }
            else if (failure is null)
            {
                // A partition keeps its owner between runs, so a worker can report a failure and return. A term ends with its run.
                if (_reported is null || name == FailureTracker.Term || endRequested.IsCancellationRequested)
                    tracker.Forget(name);
            }
            else if (!ReferenceEquals(failure, _reported))
            {
                Count(failure);
            }
        }
    }

    private bool Count(Exception failure)
    {
        TimeSpan lasted = context.Time.GetElapsedTime(_attemptBegan);
        _attemptBegan = context.Time.GetTimestamp();
        return tracker.RecordFailure(name, failure, lasted);
    }
}
