namespace Coordination.Recipes;

/// <summary>A delay that doubles with each failure in a row. An attempt that outlasts the longest delay starts a new row.</summary>
internal readonly record struct Backoff(TimeSpan First, TimeSpan Longest)
{
    /// <param name="previous">The delay after the previous failure, or zero if there was none.</param>
    /// <param name="lasted">The duration of the attempt that has just failed.</param>
    public TimeSpan After(TimeSpan previous, TimeSpan lasted) =>
        lasted > Longest ? First : TimeSpan.FromTicks(Math.Max(First.Ticks, Math.Min(2 * previous.Ticks, Longest.Ticks)));
}
