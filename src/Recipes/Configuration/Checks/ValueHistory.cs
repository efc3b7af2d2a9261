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
        NotChecked = Array.FindAll(NotChecked, key => !ReadersOf(key).Any(run => HasSeen(run, key)));
        if (!isApproved)
            return;

        // Keys that are read together are proven together, so that earlier values never mix two snapshots in one object.
        _unproven.RemoveWhere(key => !Proven!.Differs(values, key));
        HashSet<string> ready = [.. _unproven.Where(key => ReadersOf(key).Any())];
        HashSet<OptionsAttempt> waiting = new(ReferenceEqualityComparer.Instance);
        while (ready.Where(key => ReadersOf(key).Any(run => waiting.Contains(run) || !HasSeen(run, key))).ToArray() is [_, ..] held)
        {
            ready.ExceptWith(held);
            waiting.UnionWith(held.SelectMany(ReadersOf));
        }

        foreach (string key in ready)
            Proven = values.Keys.TryGetValue(key, out string? value) ? Proven!.With(key, value) : Proven!.Without(key);

        bool HasSeen(OptionsAttempt run, string key) => !run.Values.Of(provider).Differs(values, key);

        // The removal of a key is seen by listing a section.
        IEnumerable<OptionsAttempt> ReadersOf(string key) => successes
            .Where(run => run.Reads.Paths.Contains(key) || (!values.Keys.ContainsKey(key) && KeyReads.AncestorsOf(key).Any(run.Reads.Listed.Contains)));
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
