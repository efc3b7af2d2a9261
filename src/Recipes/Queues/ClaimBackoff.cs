namespace Coordination.Recipes;

/// <summary>
/// Spreads the claims of processes that drain one queue, because they all want its first item. A consumer waits after a lost claim, and not
/// before a claim, so the order stays. The wait doubles with each loss and halves with each win, so that about half of the claims succeed.
/// </summary>
internal sealed class ClaimBackoff
{
    private const int MaxLevel = 8;
    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(250);

    private int _level;

    public void Won() => _level = Math.Max(0, _level - 1);

    public void Reset() => _level = 0;

    /// <summary>Returns how long to wait. The unit is the duration of the claim, because claims that are closer together collide.</summary>
    public TimeSpan Lost(TimeSpan lasted)
    {
        _level = Math.Min(_level + 1, MaxLevel);
        return Random.Shared.NextDouble() * TimeSpan.FromTicks(Math.Min(lasted.Ticks << _level, Longest.Ticks));
    }
}
