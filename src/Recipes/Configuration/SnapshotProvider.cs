using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>A configuration provider whose values are replaced atomically.</summary>
internal class SnapshotProvider : ConfigurationProvider
{
    private volatile ConfigurationValues _values = ConfigurationValues.Empty;

    public ConfigurationValues Values { get => _values; set => _values = value; }

    public override bool TryGet(string key, out string? value)
    {
        SnapshotScope.Current?.Reads?.Add(key);
        return SnapshotScope.ValuesOf(this).Keys.TryGetValue(key, out value);
    }

    public override void Set(string key, string? value) => Values = Values.With(key, value);

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        SnapshotScope.Current?.Reads?.Add(parentPath ?? "");
        SnapshotScope.Current?.Reads?.HasListed = true;
        return [.. SnapshotScope.ValuesOf(this).ChildrenOf(parentPath).Concat(earlierKeys).Order(ConfigurationKeyComparer.Instance)];
    }
}

/// <summary>Pins each provider's snapshot for the current thread, from the thread's first read until the scope is disposed.</summary>
internal sealed class SnapshotScope : IDisposable
{
    private readonly SnapshotScope? _outer = Current;
    private Dictionary<SnapshotProvider, ConfigurationValues>? _pinned;

    /// <param name="earlier">A disposed scope whose snapshots to use again, or null.</param>
    public SnapshotScope(SnapshotScope? earlier = null)
    {
        _pinned = earlier?._pinned is { } pinned ? new(pinned) : null;
        Current = this;
    }

    /// <summary>Receives the paths that the thread reads, if it is set.</summary>
    public KeyReads? Reads { get; set; }

    /// <summary>Whether every snapshot that was read is still the latest.</summary>
    public bool IsLatest => _pinned?.All(static pair => ReferenceEquals(pair.Key.Values, pair.Value)) ?? true;

    [field: ThreadStatic]
    public static SnapshotScope? Current { get; private set; }

    public static ConfigurationValues ValuesOf(SnapshotProvider provider)
    {
        if (Current is not { } scope)
            return provider.Values;

        scope._pinned ??= [];
        if (!scope._pinned.TryGetValue(provider, out ConfigurationValues? values))
            scope._pinned[provider] = values = provider.Values;
        return values;
    }

    /// <summary>Whether these keys and sections have the same values and children as in an earlier scope.</summary>
    public bool AgreesWith(SnapshotScope earlier, IReadOnlyCollection<string> paths)
    {
        foreach ((SnapshotProvider provider, ConfigurationValues now) in _pinned ?? [])
        {
            ConfigurationValues before = earlier._pinned?.GetValueOrDefault(provider) ?? ConfigurationValues.Empty;
            if (paths.Any(path => now.Differs(before, path) || !ChildrenOf(now, path).SetEquals(ChildrenOf(before, path))))
                return false;
        }

        return true;

        static HashSet<string> ChildrenOf(ConfigurationValues values, string path) =>
            new(values.ChildrenOf(path.Length == 0 ? null : path), StringComparer.OrdinalIgnoreCase);
    }

    public void Dispose() => Current = _outer;
}
