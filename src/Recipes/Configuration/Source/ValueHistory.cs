namespace Coordination.Recipes;

/// <summary>Remembers the values that the application has applied, in case later ones turn out to be invalid only when they are read.</summary>
/// <remarks>Only the provider changes it, under its lock.</remarks>
internal sealed class ValueHistory
{
    private const int MaxApplied = 16;
    private static readonly long[] Counter = [0];

    private volatile AppliedValues[] _applied = [];

    /// <summary>The applied values, newest first.</summary>
    public IEnumerable<AppliedValues> Applied => _applied;

    public static long NextSequence() => Interlocked.Increment(ref Counter[0]);

    public void Record(ConfigurationValues values, long zxid) =>
        _applied = [new(values, zxid, NextSequence()), .. _applied.Where(old => old.Values != values).Take(MaxApplied)];

    public IEnumerable<ConfigurationValues> AppliedAfter(long sequence) =>
        _applied.TakeWhile(applied => applied.Sequence > sequence).Select(static applied => applied.Values);
}

internal sealed record AppliedValues(ConfigurationValues Values, long Zxid, long Sequence);
