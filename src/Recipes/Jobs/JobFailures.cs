namespace Coordination.Recipes;

/// <summary>Counts the attempts of a job that have failed in a row on this instance.</summary>
/// <remarks>A success on any instance ends the count. An instance that has failed lets the others try first, so it may never run the job again.</remarks>
internal sealed class JobFailures
{
    private readonly Lock _gate = new();
    private Streak? _streak;

    /// <summary>The latest failure if the job keeps failing, or null.</summary>
    public FailureEntry? Reported
    {
        get
        {
            lock (_gate)
                return _streak is { Length: >= FailureTracker.Threshold } streak ? streak.Latest : null;
        }
    }

    public void Failed(string job, ScheduledJobRun run, Type exception)
    {
        lock (_gate)
        {
            _streak = new(
                Math.Min(FailureTracker.Threshold, (_streak?.Length ?? 0) + 1),
                new(job, exception.ToString(), _streak?.Latest.Since ?? run.StartTime),
                run.FencingToken);
        }
    }

    public void Succeeded()
    {
        lock (_gate)
            _streak = null;
    }

    /// <summary>Ends the count if the record has a success after this instance's latest failure.</summary>
    public void Observe(JobRecord? record)
    {
        lock (_gate)
        {
            if (_streak is { FencingToken: var failed } && record is not null
                && record.Runs.Any(run => run.Outcome == ScheduledJobOutcome.Succeeded && run.FencingToken > failed))
            {
                _streak = null;
            }
        }
    }

    private sealed record Streak(int Length, FailureEntry Latest, long FencingToken);
}
