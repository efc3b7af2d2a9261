using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>A configuration provider whose values are replaced atomically.</summary>
internal class SnapshotProvider : ConfigurationProvider
{
    private readonly Lock _dataGate = new();
    private volatile ConfigurationValues _values = ConfigurationValues.Empty;
    private volatile ConfigurationValues _presets = ConfigurationValues.Empty;

    public ConfigurationValues Values { get => _values; set { _values = value; UpdateData(); } }

    /// <summary>The keys that the application set before the first load. Each overrides its stored value until that changes.</summary>
    public ConfigurationValues Presets { get => _presets; protected set { _presets = value; UpdateData(); } }

    /// <summary>Is higher for a later source, because a configuration builds its providers in order.</summary>
    public long Position { get; } = ValueHistory.NextSequence();

    public DirectReads DirectReads { get; } = new();

    public override bool TryGet(string key, out string? value)
    {
        if (SnapshotScope.Current is null)
            DirectReads.AddKey(key);
        SnapshotScope.Current?.Reads?.Add(key);
        ConfigurationValues values = SnapshotScope.ValuesOf(this);
        return Presets.Keys.TryGetValue(key, out value) || values.Keys.TryGetValue(key, out value);
    }

    public override void Set(string key, string? value) => Values = Values.With(key, value);

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        if (SnapshotScope.Current is null)
            DirectReads.AddSection(parentPath ?? "");
        SnapshotScope.Current?.Reads?.Add(parentPath ?? "");
        SnapshotScope.Current?.Reads?.Listed.Add(parentPath ?? "");
        IEnumerable<string> own = SnapshotScope.ValuesOf(this).ChildrenOf(parentPath).Concat(Presets.ChildrenOf(parentPath));
        return [.. own.Concat(earlierKeys).Order(ConfigurationKeyComparer.Instance)];
    }

    /// <summary>Microsoft.FeatureManagement can read <see cref="ConfigurationProvider.Data"/> directly. The keys are immutable, so none is copied.</summary>
    private void UpdateData()
    {
        lock (_dataGate)
            Data = _values.Keys.SetItems(_presets.Keys);
    }
}

/// <summary>The values to read from some providers. Any other provider supplies its current values.</summary>
internal sealed class PinnedValues(PinnedValues? copied = null)
    : Dictionary<SnapshotProvider, ConfigurationValues>(copied ?? new Dictionary<SnapshotProvider, ConfigurationValues>())
{
    public bool AreLatest => Keys.All(provider => provider.Values == this[provider]);

    public ConfigurationValues Of(SnapshotProvider provider) => TryGetValue(provider, out ConfigurationValues? values) ? values : provider.Values;
}

/// <summary>Pins each provider's values for the current thread, from the thread's first read until the scope is disposed.</summary>
internal sealed class SnapshotScope : IDisposable
{
    private readonly SnapshotScope? _outer = Current;

    public SnapshotScope(PinnedValues? values = null) => (Pinned, Current) = (new(values), this);

    [field: ThreadStatic]
    public static SnapshotScope? Current { get; private set; }

    public PinnedValues Pinned { get; }

    /// <summary>Receives the paths that the thread reads, if it is set.</summary>
    public KeyReads? Reads { get; init; }

    public static ConfigurationValues ValuesOf(SnapshotProvider provider) =>
        Current?.Pinned is { } pinned ? pinned[provider] = pinned.Of(provider) : provider.Values;

    /// <summary>Of the providers that the thread has read, returns the values of the last one that has a key or a section.</summary>
    public static ConfigurationValues? LastWith(string path)
    {
        if (Current is not { } scope)
            return null;

        (long Position, ConfigurationValues? Values) last = (long.MinValue, null);
        foreach ((SnapshotProvider provider, ConfigurationValues values) in scope.Pinned)
        {
            if (provider.Position > last.Position && values.Has(path))
                last = (provider.Position, values);
        }

        return last.Values;
    }

    public void Dispose() => Current = _outer;
}
