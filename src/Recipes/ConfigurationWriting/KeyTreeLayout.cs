using System.Collections.Immutable;
using System.Text;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>Chooses the znodes for a set of keys in the layouts that have one znode per key. Existing keys stay in their znodes.</summary>
internal sealed class KeyTreeLayout
{
    private readonly StoredConfiguration _layer;
    private readonly ZnodePath _extraKeysPath;
    private readonly Dictionary<ZnodePath, ReadOnlyMemory<byte>> _desired = [];
    private readonly Dictionary<string, string?> _extraKeys = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The znode path of each known section. Paths are case-sensitive, so a new key must reuse its section's casing.</summary>
    private readonly Dictionary<string, ZnodePath> _spellings = new(StringComparer.OrdinalIgnoreCase);

    private KeyTreeLayout(StoredConfiguration layer)
    {
        _layer = layer;
        _extraKeysPath = layer.ExtraKeysPath;
        foreach (ZnodePath path in layer.Znodes.Keys)
            _spellings[path.Value] = path;
    }

    /// <summary>Returns the data of all znodes, including the root, that are needed to represent exactly the given keys.</summary>
    public static Dictionary<ZnodePath, ReadOnlyMemory<byte>> Plan(StoredConfiguration layer, Dictionary<string, string?> target)
    {
        var layout = new KeyTreeLayout(layer);
        List<(string Key, ZnodePath Path)> empty = [];
        foreach ((string key, string? value) in target.OrderBy(static pair => pair.Key, StringComparer.Ordinal))
        {
            if (layout.Place(key, value) is { } path && value is "")
                empty.Add((key, path));
        }

        // An empty znode with children is not read as a key, so store such a key's empty value in the :extra-keys znode.
        HashSet<ZnodePath> parents = layout.AddParents();
        foreach ((string key, _) in empty.Where(entry => parents.Contains(entry.Path) && layout._desired[entry.Path].IsEmpty))
            layout._extraKeys[key] = "";

        if (layout._extraKeys.Count > 0)
            layout._desired[layout._extraKeysPath] = Serialize(layout._extraKeys);
        return layout._desired;
    }

    /// <summary>Returns the contents that undo a change, but keep the entries of <c>:extra-keys</c> that have changed since.</summary>
    /// <param name="left">The configuration after the change.</param>
    public static Dictionary<ZnodePath, ZnodeContent> KeepLaterEntries(
        StoredConfiguration stored, Dictionary<ZnodePath, ZnodeContent> replaced, ConfigurationSnapshot left)
    {
        ZnodePath path = stored.ExtraKeysPath;
        if (!replaced.TryGetValue(path, out ZnodeContent? old))
            return replaced;

        ImmutableDictionary<string, string?> written = EntriesOf(left.Znodes.FirstOrDefault(znode => znode.Path == path)?.Data.ToArray());
        ImmutableDictionary<string, string?> restored = EntriesOf(old.Data);
        IReadOnlyList<ConfigurationKeyChange> later = ConfigurationKeyChange.Between(written, EntriesOf(stored.Znodes.GetValueOrDefault(path)?.Data.ToArray()));
        foreach ((ConfigurationChangeKind change, string key, string? value, string? newValue) in later)
        {
            if (restored.TryGetValue(key, out string? before) != (change != ConfigurationChangeKind.Added) || before != value)
                throw ConfigurationTransaction.Failure(ErrorCode.BadVersion, path);
            restored = change == ConfigurationChangeKind.Removed ? restored.Remove(key) : restored.SetItem(key, newValue);
        }

        return later.Count == 0 ? replaced : new(replaced) { [path] = restored.IsEmpty ? ZnodeContent.Missing : old with { Data = Serialize(restored) } };

        ImmutableDictionary<string, string?> EntriesOf(byte[]? data) => stored.SnapshotOf(new() { [path] = data ?? [.. "{}"u8] }).Content.Entries;
    }

    private static byte[] Serialize(IReadOnlyDictionary<string, string?> entries) => Encoding.UTF8.GetBytes("{\n" + string.Join(",\n", entries
        .OrderBy(static pair => pair.Key, StringComparer.OrdinalIgnoreCase)
        .Select(static pair => $"  {JsonEditor.Quote(pair.Key)}: {JsonEditor.Quote(pair.Value)}")) + "\n}\n");

    /// <returns>The znode of the key, or null if the key is stored in the <c>:extra-keys</c> znode.</returns>
    private ZnodePath? Place(string key, string? value)
    {
        IReadOnlyList<ZnodePath> suppliers = _layer.Snapshot.GetPaths(key);
        ZnodePath[] own = [.. suppliers.Where(path => path != _extraKeysPath)];
        bool isInOwnZnode = own.Length > 0 && own[^1] == suppliers[^1];
        bool isUnchanged = isInOwnZnode && _layer.Snapshot.Values[key] == value;

        // A znode's data cannot represent null or a leading byte-order mark, which the provider strips. Store such values in :extra-keys.
        bool fits = isUnchanged || value is not (null or ['\ufeff', ..]);
        if (!fits || (own.Length > 0 ? own[^1] : NewPath(key)) is not { } chosen)
        {
            _extraKeys[key] = value;
            return null;
        }

        foreach (ZnodePath path in own)
            _desired[path] = _layer.Znodes[path].Data;
        if (!isUnchanged)
            _desired[chosen] = Encoding.UTF8.GetBytes(value!);
        return chosen;
    }

    private ZnodePath? NewPath(string key)
    {
        string[] names = key.Split(KeySections.Delimiter);
        if (Array.Exists(names, static name => name.Length == 0 || name.Contains('/') || ZnodePath.Violation("/" + name) is not null))
            return null;

        ZnodePath path = _layer.Root;
        foreach (string name in names)
        {
            path /= name;
            _spellings.TryAdd(path.Value, path);
            path = _spellings[path.Value];
        }

        return string.Equals(_layer.Snapshot.GetKey(path), key, StringComparison.OrdinalIgnoreCase) ? path : (ZnodePath?)null;
    }

    private HashSet<ZnodePath> AddParents()
    {
        HashSet<ZnodePath> parents = [_layer.Root];
        foreach (ZnodePath path in _desired.Keys)
        {
            ZnodePath parent = path.Parent;
            while (parents.Add(parent))
                parent = parent.Parent;
        }

        _desired[_layer.Root] = _layer.Znodes.GetValueOrDefault(_layer.Root)?.Data ?? ReadOnlyMemory<byte>.Empty;
        foreach (ZnodePath parent in parents)
            _desired.TryAdd(parent, ReadOnlyMemory<byte>.Empty);
        return parents;
    }
}
