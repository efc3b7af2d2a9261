namespace Coordination.Recipes;

/// <summary>Reports what the servers refuse to the consumers of a queue, for locks once a minute, and for records only once.</summary>
internal sealed class QueueRefusals(RecipeContext context, QueueLayout layout)
{
    private readonly Lock _gate = new();
    private long? _lockRefusedAt;
    private long? _recordRefusedAt;

    /// <summary>Whether consumers create no records for now, because one was refused.</summary>
    public bool SkipsRecords
    {
        get
        {
            lock (_gate)
                return IsRecent(_recordRefusedAt);
        }
    }

    public void LockRefused(Exception refusal)
    {
        lock (_gate)
        {
            if (IsRecent(_lockRefusedAt))
                return;
            _lockRefusedAt = context.Time.GetTimestamp();
        }

        context.Logger.QueueLockRefused(layout.Items, layout.Locks, refusal);
    }

    public void RecordRefused(Exception refusal)
    {
        bool isFirst;
        lock (_gate)
            (isFirst, _recordRefusedAt) = (_recordRefusedAt is null, context.Time.GetTimestamp());
        if (isFirst)
            context.Logger.QueueRecordRefused(layout.Items, layout.Records, refusal);
    }

    private bool IsRecent(long? at) => at is { } then && context.Time.GetElapsedTime(then) < FailureReporter.RefusalDelay;
}
