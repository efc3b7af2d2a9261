namespace Coordination.Recipes;

/// <summary>
/// Admits one item that has crashed before. A crash counts against every item that its process was working on, so an innocent item is
/// cleared only if it next runs without the guilty one.
/// </summary>
/// <remarks>
/// The admitted item may work for hours, so an item with one crash overtakes it. Both attempts are then <see cref="AttemptRecord.IsShared"/>.
/// Items overtake one at a time, so that a guilty one takes few others with it. After another crash, they do not overtake.
/// </remarks>
internal sealed class CrashGate
{
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(9);

    /// <summary>How long an admitted item runs before the next one overtakes it, unless that has waited for <see cref="MaxWait"/>.</summary>
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(3);

    public static readonly CrashGate OfProcess = new();

    private readonly Lock _gate = new();
    private readonly List<ItemAttempt> _admitted = [];
    private volatile Task _free = Task.CompletedTask;

    /// <summary>Completes when the items that have been admitted are returned.</summary>
    public Task Free => _free;

    public TimeSpan UntilNextTurn
    {
        get
        {
            lock (_gate)
                return _admitted.FindLast(static admitted => !admitted.Returned.IsCompleted) is { } latest ? Turn - latest.Age : TimeSpan.Zero;
        }
    }

    /// <summary>Admits an attempt until it is returned. A caller that has been admitted succeeds again.</summary>
    /// <returns>The other admitted attempts, or null if the caller must wait for them.</returns>
    public ItemAttempt[]? TryEnter(ItemAttempt attempt, bool mayOvertake, bool isUrgent)
    {
        lock (_gate)
        {
            bool wasAdmitted = _admitted.Remove(attempt);
            _admitted.RemoveAll(static other => other.Returned.IsCompleted);
            ItemAttempt[] others = [.. _admitted];
            if (others.Length > 0 && !isUrgent && !wasAdmitted && !(mayOvertake && UntilNextTurn <= TimeSpan.Zero))
                return null;

            _admitted.Add(attempt);
            _free = Task.WhenAll(_admitted.Select(static admitted => admitted.Returned));
            return others;
        }
    }
}
