namespace Coordination.Recipes;

/// <summary>Remembers a provider's earlier values, for options that turn out to be invalid only when they are read.</summary>
/// <remarks>Only the provider changes it, under its lock.</remarks>
internal sealed class ValueHistory(SnapshotProvider provider)
{
    private const int MaxApplied = 16;
    private static readonly long[] Counter = [0];

    private readonly HashSet<string> _unproven = new(StringComparer.OrdinalIgnoreCase);
    private volatile Applied[] _applied = [];

    /// <summary>For each key, the value that it had at the first start, or that options last read successfully. Null without a host.</summary>
    public ConfigurationValues? Proven { get; private set; }

    /// <summary>The keys that changed while the instance ran and from which no options were created, newest first.</summary>
    public string[] NotChecked { get; private set; } = [];

    public static long NextSequence() => Interlocked.Increment(ref Counter[0]);

    public void StartWith(ConfigurationValues proven)
    {
        Proven = proven;
        _unproven.UnionWith(proven.KeysThatDiffer(provider.Values));
    }

    public void RecordChange(string[] keys)
    {
        if (Proven is null)
            return;

        _unproven.UnionWith(keys);
        NotChecked = [.. keys.Union(NotChecked.Take(InstanceReport.MaxListed), StringComparer.OrdinalIgnoreCase)];
    }

    /// <param name="zxid">Null if the values are only something to try, and no state to roll back to.</param>
    public void RecordApplied(ConfigurationValues values, long? zxid) =>
        _applied = [new(values, zxid, NextSequence()), .. _applied.Where(old => old.Values != values).Take(MaxApplied)];

    public void RecordReads(ConfigurationValues values, OptionsAttempt[] successes, bool isApproved)
    {
        NotChecked = [.. NotChecked.Where(key => !ReadersOf(key).Any(read => !read.Differs(values, key)))];
        foreach (string key in isApproved ? _unproven : [])
        {
            if (ReadersOf(key).Any() && ReadersOf(key).All(read => !read.Differs(values, key)))
                Proven = values.Keys.TryGetValue(key, out string? value) ? Proven!.With(key, value) : Proven!.Without(key);
            if (!Proven!.Differs(values, key))
                _unproven.Remove(key);
        }

        // The removal of a key is seen by listing a section.
        IEnumerable<ConfigurationValues> ReadersOf(string key) => successes
            .Where(run => run.Reads.Paths.Contains(key) || (!values.Keys.ContainsKey(key) && KeyReads.AncestorsOf(key).Any(run.Reads.Listed.Contains)))
            .Select(run => run.Values.Of(provider));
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

    private sealed record Applied(ConfigurationValues Values, long? Zxid, long Sequence);
}
