using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Maps a copy of the znodes to configuration keys. An update's cost is proportional to the number of changed znodes.</summary>
/// <param name="roots">The roots. A later one overrides an earlier one.</param>
/// <param name="warn">Receives a warning when a znode's data is ignored or is not valid UTF-8, once per write of that data.</param>
internal sealed class ConfigurationKeys(ZnodePath[] roots, ConfigurationLayout layout, Action<string> warn)
{
    /// <summary>
    /// The name of the child znode that stores, as JSON, the keys that cannot have a znode of their own. The name starts with the key
    /// delimiter, so it is unlikely to collide with a real key.
    /// </summary>
    public const string ExtraKeysName = ":extra-keys";

    /// <summary>
    /// The maximum number of segments in a key. Every prefix of a key is indexed, so deeper keys would use too much memory.
    /// </summary>
    public const int MaxDepth = 100;

    /// <summary>The characters that separate the segments of a Spring key, including the brackets in <c>servers[0].name</c>.</summary>
    private static readonly char[] SpringSeparators = ['/', '.', '[', ']'];

    private readonly Dictionary<ZnodePath, Znode> _znodes = [];
    private readonly Dictionary<ZnodePath, int> _childCounts = [];
    private readonly Dictionary<ZnodePath, InvalidDataException> _errors = [];
    private readonly Dictionary<ZnodePath, ICollection<string>> _extraKeys = [];

    /// <summary>The znodes that map to each key, in order of precedence. The last one supplies the value.</summary>
    private readonly Dictionary<string, List<Supplier>> _suppliers = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The entries of each root, if there are several. They combine as separate sources do.</summary>
    private readonly SnapshotProvider[] _layers = [.. roots.Where(_ => roots.Length > 1).Select(static _ => new SnapshotProvider())];

    public ConfigurationValues Values { get; private set; } = ConfigurationValues.Empty;

    /// <summary>The keys that may have changed since the caller last cleared this set.</summary>
    public HashSet<string> Touched { get; } = new(StringComparer.OrdinalIgnoreCase);

    public bool HasRoot => Array.Exists(roots, _znodes.ContainsKey);

    /// <summary>Whether the copy contains no znodes other than empty roots.</summary>
    public bool HasOnlyEmptyRoots => _znodes.All(pair => pair.Value.Data.IsEmpty && roots.Contains(pair.Key));

    /// <summary>Whether a root has data or has ever had a child. Otherwise it may have been created just after the znodes were lost.</summary>
    public bool HasUsedRoot => Array.Exists(roots, root => _znodes.GetValueOrDefault(root) is { Stat.Cversion: > 0 } or { Data.IsEmpty: false });

    /// <summary>The error that makes <see cref="Values"/> unusable, or null if the values are valid.</summary>
    public InvalidDataException? Error => SubtreeSnapshot.SizeError(_znodes.Count, roots[0]) ?? _errors.Values.FirstOrDefault();

    /// <summary>Returns an error message if the key has more than <see cref="MaxDepth"/> segments, or null otherwise.</summary>
    public static string? DepthViolation(string key) => key.AsSpan().Count(':') < MaxDepth
        ? null
        : $"The key that starts with '{PrintableText.Clean(key[..40])}' has more than {MaxDepth} levels. Use a shorter key.";

    public ZnodeChangeKind Apply(SubtreeChanges changes)
    {
        bool hadChildren = _childCounts.ContainsKey(roots[0]);
        HashSet<ZnodePath> affected = [];
        if (changes.IsComplete)
        {
            foreach (ZnodePath deleted in _znodes.Keys.Where(path => !changes.Znodes.ContainsKey(path)).ToList())
                Store(deleted, znode: null, affected);
        }

        bool isWritten = false;
        foreach ((ZnodePath path, Znode? znode) in changes.Znodes)
            isWritten |= Store(path, znode, affected) && _znodes.ContainsKey(path);

        // Process deleted znodes first, so that a rename that changes only the case is not reported as a duplicate key.
        foreach (ZnodePath path in affected.OrderBy(_znodes.ContainsKey))
            Update(path);
        if (affected.Count > 0 && _layers.Length > 0 && (_suppliers.Count > Values.Keys.Count || Touched.Any(Values.ConcernsFilters)))
            DropOverriddenKeys();
        if (layout == ConfigurationLayout.JsonDocument && !hadChildren && _childCounts.ContainsKey(roots[0]))
            warn($"The children of {roots[0]} are ignored by the JsonDocument layout. To read one value per znode, change Layout.");
        return isWritten ? ZnodeChangeKind.Written : affected.Count > 0 ? ZnodeChangeKind.OnlyDeleted : ZnodeChangeKind.None;
    }

    /// <summary>The znodes that supply a key, in order of precedence.</summary>
    public ZnodePath[] PathsOf(string key) => layout == ConfigurationLayout.JsonDocument && Values.Keys.ContainsKey(key)
        ? [roots[0]]
        : [.. _suppliers.GetValueOrDefault(key)?.Select(static supplier => supplier.Path) ?? []];

    /// <summary>Returns the configuration key that a znode stores, or null if the znode does not map to exactly one key.</summary>
    public string? KeyOf(ZnodePath path)
    {
        int root = Array.FindLastIndex(roots, path.IsAtOrBelow);
        if (layout == ConfigurationLayout.JsonDocument || root < 0 || path == roots[root] || HoldsExtraKeys(path))
            return null;

        string relative = path.Value[(roots[root].IsRoot ? 1 : roots[root].Value.Length + 1)..];
        return string.Join(ConfigurationPath.KeyDelimiter, layout == ConfigurationLayout.SpringCloud
            ? relative.Split(SpringSeparators, StringSplitOptions.RemoveEmptyEntries)
            : relative.Split('/'));
    }

    private static void CheckDepth(IEnumerable<string> keys)
    {
        if (keys.Select(DepthViolation).FirstOrDefault(static violation => violation is not null) is { } message)
            throw new InvalidDataException(OneLine(message));
    }

    private bool HoldsExtraKeys(ZnodePath path) => path.Name == ExtraKeysName && roots.Contains(path.Parent);

    /// <returns>Whether the znode changed.</returns>
    private bool Store(ZnodePath path, Znode? znode, HashSet<ZnodePath> affected)
    {
        // The client reports a missing chroot as a root with an empty stat.
        if (path.IsRoot && znode?.Stat == default(ZnodeStat))
            znode = null;

        Znode? before = _znodes.GetValueOrDefault(path);
        if (znode is null)
            _znodes.Remove(path);
        else
            _znodes[path] = znode;
        if (before is null ? znode is null : znode is not null && before.Data.Span.SequenceEqual(znode.Data.Span))
            return false;

        affected.Add(path);
        if ((before is not null && znode is not null) || roots.Contains(path))
            return true;

        ZnodePath parent = path.Parent;
        int count = _childCounts.GetValueOrDefault(parent) + (znode is null ? -1 : 1);
        if (count == 0)
            _childCounts.Remove(parent);
        else
            _childCounts[parent] = count;

        // An empty znode is a key only while it has no children, so re-evaluate a parent that gains its first child or loses its last.
        if (count <= 1 && !roots.Contains(parent) && _znodes.GetValueOrDefault(parent) is { Data.IsEmpty: true })
            affected.Add(parent);
        return true;
    }

    private void Update(ZnodePath path)
    {
        Znode? znode = _znodes.GetValueOrDefault(path);
        _errors.Remove(path);
        try
        {
            if (layout == ConfigurationLayout.JsonDocument)
            {
                if (path == roots[0])
                    UpdateDocument(znode);
            }
            else if (KeyOf(path) is { } key)
            {
                string? value = znode is null || (znode.Data.IsEmpty && _childCounts.ContainsKey(path)) ? null : TextOf(znode);
                if (value is not null)
                    CheckDepth([key]);
                UpdateKey(path, key, isSupplied: value is not null, value);
            }
            else if (!roots.Contains(path))
            {
                UpdateExtraKeys(path, znode);
            }
            else if (znode is { Data.IsEmpty: false })
            {
                warn($"The data of {path} itself is ignored by the {layout} layout. If it is a JSON document, set Layout to JsonDocument.");
            }
        }
        catch (InvalidDataException e)
        {
            _errors[path] = e;
        }
    }

    private void UpdateDocument(Znode? znode)
    {
        ConfigurationValues next = znode is null
            ? ConfigurationValues.Empty
            : ConfigurationValues.From(Flatten(znode));
        Touched.UnionWith(next.KeysThatDiffer(Values));
        Values = next;
    }

    private void UpdateExtraKeys(ZnodePath path, Znode? znode)
    {
        IDictionary<string, string?>? next = znode is null ? null : Flatten(znode);
        _extraKeys.Remove(path, out ICollection<string>? previous);
        foreach (string key in previous ?? [])
            UpdateKey(path, key, isSupplied: false, value: null);
        if (next is null)
            return;

        _extraKeys[path] = next.Keys;
        foreach ((string key, string? value) in next)
            UpdateKey(path, key, isSupplied: true, value);
    }

    private void UpdateKey(ZnodePath path, string key, bool isSupplied, string? value)
    {
        int root = Array.FindLastIndex(roots, path.IsAtOrBelow);
        List<Supplier> suppliers = _suppliers.GetValueOrDefault(key) ?? [];
        suppliers.RemoveAll(supplier => supplier.Path == path);
        if (isSupplied)
        {
            suppliers.Add(new(root, path, key, value));
            suppliers.Sort(static (x, y) => (x.Root, x.Path).CompareTo((y.Root, y.Path)));
            if (suppliers.FindAll(supplier => supplier.Root == root) is [.., var ignored, var used])
                warn($"The znode {ignored.Path} is ignored because {used.Path} maps to the same key, {used.Key}. Delete one of them.");
        }

        if (_layers.ElementAtOrDefault(root) is { Values: var entries } layer)
            layer.Values = suppliers.FindLast(supplier => supplier.Root == root) is { } own ? entries.With(key, own.Value) : entries.Without(key);

        Touched.UnionWith([key, ConfigurationValues.ListMarkedBy(key, value: null) ?? key]);
        if (suppliers is [.., var winner])
        {
            _suppliers[key] = suppliers;
            Values = Values.With(winner.Key, winner.Value);
        }
        else
        {
            _suppliers.Remove(key);
            Values = Values.Without(key);
        }
    }

    /// <summary>Visits every key, so it runs only for a filter, a mark or a dropped key. The last two have a supplier, but no value.</summary>
    private void DropOverriddenKeys()
    {
        Dictionary<(int, int, string), bool> contradictions = [];
        foreach ((string key, List<Supplier> suppliers) in _suppliers)
        {
            Supplier? winner = suppliers.FindLast(supplier => !IsDropped(supplier));
            if (Values.Keys.TryGetValue(key, out string? value) == winner is not null && value == winner?.Value)
                continue;

            Touched.Add(key);
            Values = winner is null ? Values.Without(key) : Values.With(winner.Key, winner.Value);
        }

        bool IsDropped(Supplier supplier) => Enumerable.Range(supplier.Root + 1, _layers.Length - supplier.Root - 1).Any(later =>
            _layers[later].Values.Drops(supplier.Key) || (_layers[later].Values.ElementOf(supplier.Key) is { } element && Contradicts(supplier.Root, later, element)));

        bool Contradicts(int earlier, int later, string element) => contradictions.TryGetValue((earlier, later, element), out bool known)
            ? known
            : contradictions[(earlier, later, element)] = _layers[later].Values.IsContradictedBy(_layers[earlier], element);
    }

    private IDictionary<string, string?> Flatten(Znode znode)
    {
        string text = TextOf(znode);
        IDictionary<string, string?> keys = ConfigurationText.Flatten(znode, text);
        CheckDepth(keys.Keys);
        foreach ((string list, _) in KeySections.Walk(text).Where(static part => part.Value.ValueKind == JsonValueKind.Array))
            keys.TryAdd(ConfigurationValues.ListMark + list, null);
        return keys;
    }

    private string TextOf(Znode znode)
    {
        string text = ConfigurationText.Read(znode, out bool isDamaged);
        if (isDamaged)
            warn($"The data of {znode.Path} is not valid UTF-8, so some characters were replaced. Write it again as UTF-8.");
        return text;
    }

    private sealed record Supplier(int Root, ZnodePath Path, string Key, string? Value);
}
