namespace Coordination.Recipes;

/// <summary>Remembers a provider's earlier values, for options that turn out to be invalid only when they are read.</summary>
/// <remarks>Only the provider changes it, under its lock.</remarks>
internal sealed class ValueHistory(SnapshotProvider provider)
{
    private const int MaxApplied = 16;
    private static readonly long[] Counter = [0];

    private volatile Applied[] _applied = [];

    /// <summary>The keys that changed while the instance ran and from which no options were created, newest first.</summary>
    public string[] NotChecked { get; private set; } = [];

    /// <summary>The keys that changed while the instance ran and from whose current value options were created, newest first.</summary>
    public string[] Checked { get; private set; } = [];

    public static long NextSequence() => Interlocked.Increment(ref Counter[0]);

    public void RecordChange(string[] keys)
    {
        Checked = [.. Checked.Except(keys, StringComparer.OrdinalIgnoreCase)];
        NotChecked = [.. keys.Union(NotChecked.Take(InstanceReport.MaxListed), StringComparer.OrdinalIgnoreCase)];
    }

    public void RecordApplied(ConfigurationValues values, long zxid) =>
        _applied = [new(values, zxid, NextSequence()), .. _applied.Where(old => old.Values != values).Take(MaxApplied)];

    public void RecordReads(ConfigurationValues values, OptionsAttempt[] successes)
    {
        string[] read = Array.FindAll(NotChecked, key => successes.Any(run => HasSeen(run, key)));
        NotChecked = [.. NotChecked.Except(read, StringComparer.OrdinalIgnoreCase)];
        Checked = [.. read.Concat(Checked).Take(InstanceReport.MaxChecked)];

        bool HasSeen(OptionsAttempt run, string key) => run.Reads.Saw(key, values) && !run.Values.Of(provider).Differs(values, key);
    }

    public IEnumerable<ConfigurationValues> AppliedAfter(long sequence) =>
        _applied.TakeWhile(applied => applied.Sequence > sequence).Select(static applied => applied.Values);

    /// <summary>Returns the zxid of the newest applied values that a later read has not shown to be invalid, or null.</summary>
    public long? LastGoodZxid(OptionsFailure[] rejections)
    {
        OptionsFailure[] own = Array.FindAll(rejections, failure => failure.InUse is { } used && !Agree(failure, failure.Attempt.Values, used.Of(provider)));
        return (Array.Find(_applied, old => own.All(failure => Agree(failure, failure.InUse!, old.Values)))
            ?? Array.Find(_applied, old => !own.Any(failure => Agree(failure, failure.Attempt.Values, old.Values))))?.Zxid;

        bool Agree(OptionsFailure failure, PinnedValues pinned, ConfigurationValues values) => failure.Attempt.Reads.Agree(pinned.Of(provider), values);
    }

    private sealed record Applied(ConfigurationValues Values, long Zxid, long Sequence);
}
