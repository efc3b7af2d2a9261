using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>Represents the subtree that a <see cref="ConfigurationWriter"/> changes, as it was at one moment.</summary>
/// <remarks>Its methods plan a change without contacting the server. Pass the plan to <see cref="ConfigurationWriter.CommitAsync"/>.</remarks>
public sealed class StoredConfiguration
{
    private static readonly string[] Booleans = [bool.TrueString, bool.FalseString];

    internal StoredConfiguration(CoordinationConfigurationSource source, ConfigurationSnapshot all, HistoryHead head)
    {
        (Source, Root, Head) = (source, all.Roots[^1], head);
        Warnings = head.Warning is { } warning ? [.. all.Warnings, warning] : all.Warnings;
        Znode[] znodes = [.. all.Znodes.Where(znode => znode.Path.IsAtOrBelow(Root))];
        Znodes = znodes.ToDictionary(static znode => znode.Path);

        // An empty root counts as a missing document, so that the first one can be written.
        bool isBlank = source.Layout == ConfigurationLayout.JsonDocument && znodes is [{ Data.IsEmpty: true }, ..];
        Snapshot = isBlank ? ConfigurationSnapshot.From(source, []) : all.Roots.Count == 1 ? all : ConfigurationSnapshot.From(source, znodes);
        Zxid = znodes.Select(static znode => znode.Stat.Mzxid).DefaultIfEmpty().Max();
    }

    /// <summary>
    /// Gets the root of the subtree. With the Spring Cloud layout, it is the subtree with the highest precedence, such as
    /// <c>/config/orders,prod</c>.
    /// </summary>
    public ZnodePath Root { get; }

    /// <summary>Gets the keys and znodes of the subtree.</summary>
    public ConfigurationSnapshot Snapshot { get; }

    /// <summary>
    /// Gets warnings about stored data that applications ignore or read with replaced characters, in any subtree that they load. There is
    /// also a warning if the root has more than one history.
    /// </summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>Gets the zxid of the last write to any of the znodes, or 0 if there are none. Every change by a writer increases it.</summary>
    public long Zxid { get; }

    internal CoordinationConfigurationSource Source { get; }

    internal Dictionary<ZnodePath, Znode> Znodes { get; }

    internal HistoryHead Head { get; }

    internal int MaxRequestSize { get; init; } = int.MaxValue;

    internal ZnodePath ExtraKeysPath => Root / ConfigurationKeys.ExtraKeysName;

    internal ReadOnlyMemory<byte> Document => Znodes.GetValueOrDefault(Root)?.Data ?? ReadOnlyMemory<byte>.Empty;

    /// <summary>Plans to set one key. An existing key keeps its spelling and its znode.</summary>
    /// <param name="key">The key, such as <c>Prices:Vat</c>.</param>
    /// <param name="value">The value.</param>
    /// <returns>The plan.</returns>
    /// <exception cref="ArgumentException">The key has more than 100 levels.</exception>
    /// <exception cref="InvalidDataException">Applications cannot read the stored data.</exception>
    /// <exception cref="CoordinationException">Applications could not read the result back, or a feature flag is not a Boolean.</exception>
    public ConfigurationPlan PlanSet(string key, string? value)
    {
        ArgumentNullException.ThrowIfNull(key);

        // .NET reads a JSON Boolean as True or False, so only those spellings are written without quotes. A string stays a string.
        if (Source.Layout == ConfigurationLayout.JsonDocument && Snapshot.Values.GetValueOrDefault(key) is null or "True" or "False")
            value = Array.Find(Booleans, boolean => boolean.Equals(value, StringComparison.OrdinalIgnoreCase)) ?? value;
        return ConfigurationKeys.DepthViolation(key) is { } tooDeep
            ? throw new ArgumentException(OneLine(tooDeep), nameof(key))
            : KeyShapes.RequireBooleanFlags(Plan(Merge(ValidKeys(), Copy([new(key, value)])), [key], document: null, guarded: []));
    }

    /// <summary>Plans to replace a section: it gets the given keys, and loses all others.</summary>
    /// <remarks>Keys that are numbered from 0 are stored as a whole list. So is an empty value for the section itself.</remarks>
    /// <param name="section">The section, such as <c>Sales:Countries</c>. Case does not matter.</param>
    /// <param name="values">The full keys, such as <c>Sales:Countries:0</c>, with their values.</param>
    /// <returns>The plan. Its commit fails if one of the section's stored keys has changed.</returns>
    /// <exception cref="ArgumentException">A key is outside the section, has more than 100 levels, or differs from another only in case.</exception>
    /// <exception cref="InvalidDataException">Applications cannot read the stored data.</exception>
    /// <exception cref="CoordinationException">Applications could not read the result back, or a feature flag is not a Boolean.</exception>
    public ConfigurationPlan PlanSetSection(string section, IReadOnlyDictionary<string, string?> values)
    {
        ArgumentNullException.ThrowIfNull(section);
        ArgumentNullException.ThrowIfNull(values);
        RequestRoom.Require(this, values);
        var given = ConfigurationValues.From(values);
        IEnumerable<string> lists = KeySections.SectionsOf(values.Keys).Append(section).Where(list => KeySections.IsAtOrUnder(list, section)
            && Enumerable.Range(0, given.ChildrenOf(list).Count()).All(index => given.Has(Invariant($"{list}:{index}"))));
        return PlanSetSection(section, values, lists);
    }

    /// <param name="lists">The whole lists among the keys.</param>
    internal ConfigurationPlan PlanSetSection(string section, IReadOnlyDictionary<string, string?> values, IEnumerable<string> lists)
    {
        foreach (string key in values.Keys)
        {
            if (ConfigurationKeys.DepthViolation(key) is { } tooDeep)
                throw new ArgumentException(OneLine(tooDeep), nameof(values));
            if (!IsInside(key))
                throw new ArgumentException(OneLine($"The key '{key}' is not in the section '{section}'. Pass full keys."), nameof(values));
        }

        // A writer that adds a key rewrites its parent, so guard the znodes of sections too.
        IEnumerable<ZnodePath> guarded = Znodes.Keys.Where(path => Snapshot.GetKey(path) is { } key && IsInside(key))
            .Concat(ValidKeys().Keys.Where(IsInside).SelectMany(Snapshot.GetPaths));
        lists = lists.Concat(Snapshot.Content.Lists.Where(list => !IsInside(list)));
        ConfigurationPlan plan = Plan(Merge(KeysWithout(section), Copy(values)), [.. values.Keys], document: null, guarded, lists);
        plan.Warning = KeyShapes.RepeatedNameWarningOf(
            section, [.. values.Keys.Where(static key => !key.Contains(ConfigurationValues.ListMark, StringComparison.Ordinal))]);
        return KeyShapes.RequireBooleanFlags(plan);

        bool IsInside(string key) => KeySections.IsAtOrUnder(key, section);
    }

    /// <summary>Plans to remove a key, or a section with all of its keys.</summary>
    /// <param name="key">The key or section.</param>
    /// <returns>The plan. It has no changes if the key is not set.</returns>
    /// <exception cref="InvalidDataException">Applications cannot read the stored data.</exception>
    public ConfigurationPlan PlanRemove(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Plan(KeysWithout(key), assigned: [], document: null, guarded: []);
    }

    /// <summary>Plans to apply a JSON document such as <c>appsettings.json</c>. An array in it is stored as a whole list.</summary>
    /// <param name="json">The document. It can have comments and trailing commas.</param>
    /// <param name="prune">Whether to remove all keys that the document does not have. This also replaces data that cannot be read.</param>
    /// <returns>The plan. Its commit fails if one of the document's keys, or with <paramref name="prune"/> any key, has changed.</returns>
    /// <exception cref="ArgumentException">The document is not valid configuration.</exception>
    /// <exception cref="InvalidDataException">Applications cannot read the stored data.</exception>
    /// <exception cref="CoordinationException">Applications could not read the result back.</exception>
    public ConfigurationPlan PlanImport(string json, bool prune = false)
    {
        ArgumentNullException.ThrowIfNull(json);
        json = json.TrimStart('\ufeff');
        RequestRoom.Require(this, json);
        ConfigurationValues file = ConfigurationSnapshot.TryParse(json, "The document", out string? error)
            ?? throw new ArgumentException(OneLine(error!), nameof(json));

        // Pruning stores a JSON document as it is written.
        file = prune && Source.Layout == ConfigurationLayout.JsonDocument ? file : WithStoredSpelling(file);
        if (prune)
            return Plan(Copy(file.Keys), file.Keys.Keys, json, Znodes.Keys, file.Lists);

        Dictionary<string, string?> kept = Copy(ValidKeys().Where(pair => !IsReplaced(pair.Key)));
        IEnumerable<string> lists = file.Lists.Concat(Snapshot.Content.Lists.Where(list => !IsReplaced(list)));

        // Ignore an empty object in the imported document if its section already has keys.
        HashSet<string> sections = KeySections.SectionsOf(kept.Keys);
        sections.ExceptWith(KeySections.SectionsOf(file.Keys.Keys).Concat(kept.Keys));
        Dictionary<string, string?> added = Copy(file.Keys.Where(pair => !string.IsNullOrEmpty(pair.Value) || !sections.Contains(pair.Key)));
        return Plan(Merge(kept, added), added.Keys, Snapshot.Values.Count == 0 ? json : null, added.Keys.SelectMany(Snapshot.GetPaths), lists);

        bool IsReplaced(string key) => KeySections.ElementsOf(key).Any(element => element.Contains(':') && file.Lists.Contains(KeyReads.ParentOf(element)));
    }

    /// <summary>Plans to replace the data of one znode, or to create it with its parents. The data is stored exactly as it is given.</summary>
    /// <param name="path">The root or a znode under it.</param>
    /// <param name="data">The data.</param>
    /// <returns>The plan.</returns>
    /// <exception cref="ArgumentException">The znode is not part of this configuration.</exception>
    /// <exception cref="CoordinationException">Applications could not read the result, or a feature flag is not a Boolean.</exception>
    public ConfigurationPlan PlanSetZnode(ZnodePath path, ReadOnlyMemory<byte> data)
    {
        if (!Contains(path))
            throw new ArgumentException(OneLine($"{path} is not part of the configuration under {Root}."), nameof(path));
        RequestRoom.Require(data.Length, MaxRequestSize, path);
        return KeyShapes.RequireBooleanFlags(PlanZnodes(new() { [path] = new(data.ToArray(), Acl: null) }, mayMixShapes: false));
    }

    /// <summary>Plans to delete one znode that has no children.</summary>
    /// <param name="path">A znode under the root.</param>
    /// <returns>The plan. It has no changes if the znode does not exist.</returns>
    /// <exception cref="ArgumentException">The znode is not under the root.</exception>
    /// <exception cref="ZnodeNotEmptyException">The znode has children.</exception>
    public ConfigurationPlan PlanDeleteZnode(ZnodePath path)
    {
        if (!Contains(path) || path == Root)
            throw new ArgumentException(OneLine($"{path} is not under the configuration root {Root}."), nameof(path));
        return Znodes.Keys.Any(other => other != path && other.IsAtOrBelow(path))
            ? throw new ZnodeNotEmptyException(path)
            : PlanZnodes(new() { [path] = ZnodeContent.Missing });
    }

    internal bool Contains(ZnodePath path) => path.IsAtOrBelow(Root) && !RolloutPaths.IsReserved(path);

    /// <summary>Gives a file's Booleans their stored spelling, because .NET reads <c>true</c> from JSON as <c>True</c>.</summary>
    internal ConfigurationValues WithStoredSpelling(ConfigurationValues file) => file.Keys
        .Where(pair => Booleans.Contains(pair.Value) && string.Equals(pair.Value, Snapshot.Values.GetValueOrDefault(pair.Key), StringComparison.OrdinalIgnoreCase))
        .Aggregate(file, (values, pair) => values.With(pair.Key, Snapshot.Values[pair.Key]));

    /// <summary>Extends a plan to remove some keys.</summary>
    internal ConfigurationPlan PlanWithout(ConfigurationPlan plan, HashSet<string> keys)
    {
        if (keys.Count == 0)
            return plan;

        IEnumerable<ZnodePath> guarded = plan.Steps.Select(static step => step.Path).Concat(plan.Assigned.SelectMany(Snapshot.GetPaths));
        ConfigurationPlan extended = Plan(
            Copy(plan.After.Values.Where(pair => !keys.Contains(pair.Key))), plan.Assigned, document: null, guarded, plan.After.Content.Lists);
        extended.Warning = plan.Warning;
        return extended;
    }

    /// <summary>Plans to restore the given znode contents. A znode to be deleted is emptied instead if it still has children.</summary>
    internal ConfigurationPlan PlanZnodes(Dictionary<ZnodePath, ZnodeContent> contents, IEnumerable<ZnodePath>? guarded = null, bool mayMixShapes = true) =>
        new(this, DataWith(contents), target: null, guarded ?? []) { Contents = contents, MayMixShapes = mayMixShapes };

    /// <summary>Returns the keys that applications would read with the given znode contents.</summary>
    internal ConfigurationSnapshot SnapshotWith(Dictionary<ZnodePath, ZnodeContent> contents) => SnapshotOf(DataWith(contents));

    /// <summary>Gives the znodes a nonzero czxid, because a root with a default stat would be treated as a missing chroot.</summary>
    internal ConfigurationSnapshot SnapshotOf(Dictionary<ZnodePath, ReadOnlyMemory<byte>> data) =>
        ConfigurationSnapshot.From(Source, data.Select(static pair => new Znode(pair.Key, pair.Value, new() { Czxid = 1 })));

    private Dictionary<ZnodePath, ReadOnlyMemory<byte>> DataWith(Dictionary<ZnodePath, ZnodeContent> contents)
    {
        Dictionary<ZnodePath, ReadOnlyMemory<byte>> desired = CopyData();
        foreach ((ZnodePath path, ZnodeContent content) in contents)
        {
            if (content.Data is { } data)
                desired[path] = data;
            else
                desired.Remove(path);
        }

        // Keep the root, and write {} instead of a blank document. Applications would otherwise keep their previous values.
        desired.TryAdd(Root, ReadOnlyMemory<byte>.Empty);
        if (Source.Layout == ConfigurationLayout.JsonDocument && desired[Root].IsEmpty)
            desired[Root] = "{}\n"u8.ToArray();
        foreach (ZnodePath path in desired.Keys.Where(path => path != Root).ToList())
        {
            ZnodePath parent = path.Parent;
            while (desired.TryAdd(parent, ReadOnlyMemory<byte>.Empty))
                parent = parent.Parent;
        }

        return desired;
    }

    private static Dictionary<string, string?> Copy(IEnumerable<KeyValuePair<string, string?>> keys) => new(keys, StringComparer.OrdinalIgnoreCase);

    /// <summary>
    /// Adds keys to the existing ones. An existing key with an empty or null value may represent an empty array or object, so it is removed
    /// when it gets its first child.
    /// </summary>
    private static Dictionary<string, string?> Merge(IReadOnlyDictionary<string, string?> kept, Dictionary<string, string?> added)
    {
        Dictionary<string, string?> target = Copy(kept);
        foreach (string section in KeySections.SectionsOf(added.Keys).Except(KeySections.SectionsOf(target.Keys), target.Comparer))
        {
            if (string.IsNullOrEmpty(target.GetValueOrDefault(section)))
                target.Remove(section);
        }

        foreach ((string key, string? value) in added)
            target[key] = value;
        return target;
    }

    private IReadOnlyDictionary<string, string?> ValidKeys() => Snapshot.Error is { } error
        ? throw new InvalidDataException(OneLine($"{error} Running applications keep their previous values."))
        : Snapshot.Values;

    /// <summary>A whole list that loses its last element stays as an empty list, so that the elements of earlier sources do not return.</summary>
    private Dictionary<string, string?> KeysWithout(string section)
    {
        Dictionary<string, string?> kept = Copy(ValidKeys().Where(pair => !KeySections.IsAtOrUnder(pair.Key, section)));
        if (KeyReads.AncestorsOf(section).FirstOrDefault(Snapshot.Content.Lists.Contains) is { } list && !kept.Keys.Any(key => KeySections.IsAtOrUnder(key, list)))
            kept[list] = "";
        return kept;
    }

    private Dictionary<ZnodePath, ReadOnlyMemory<byte>> CopyData() => Znodes.ToDictionary(static pair => pair.Key, static pair => pair.Value.Data);

    /// <param name="target">All keys after the change.</param>
    /// <param name="assigned">The keys that the caller set.</param>
    /// <param name="document">A JSON document that has exactly these keys, if there is one.</param>
    /// <param name="guarded">The znodes that must be unchanged at the commit, although the plan does not write them.</param>
    /// <param name="lists">The whole lists after the change, or null for the stored ones. Those that no longer exist lose their mark.</param>
    private ConfigurationPlan Plan(
        Dictionary<string, string?> target, IEnumerable<string> assigned, string? document, IEnumerable<ZnodePath> guarded, IEnumerable<string>? lists = null)
    {
        HashSet<string> sections = KeySections.SectionsOf(target.Keys);
        HashSet<string> whole = new(
            (lists ?? Snapshot.Content.Lists).Where(list => sections.Contains(list) || target.GetValueOrDefault(list) is ""), target.Comparer);
        foreach (string list in whole)
            target[ConfigurationValues.ListMark + list] = null;
        IReadOnlyList<ConfigurationKeyChange> changes = ConfigurationKeyChange.Between(Snapshot.Content.Entries, target);

        // Removing a key from a root that does not exist must not create the root.
        if (changes.Count == 0 && Snapshot.Error is null && (Snapshot.Znodes.Count > 0 || document is null))
            return new(this) { Assigned = assigned };

        Dictionary<ZnodePath, ReadOnlyMemory<byte>> desired =
            Source.Layout == ConfigurationLayout.JsonDocument ? PlanDocument(changes, whole, document) : KeyTreeLayout.Plan(this, target);
        return new(this, desired, target, guarded) { Assigned = assigned };
    }

    private Dictionary<ZnodePath, ReadOnlyMemory<byte>> PlanDocument(IReadOnlyList<ConfigurationKeyChange> changes, HashSet<string> lists, string? document)
    {
        ReadOnlyMemory<byte> stored = Document;
        if (document is null)
        {
            using var reader = new StreamReader(new MemoryStream(ZnodeData.Gunzip(stored).ToArray()));
            document = JsonEditor.Apply(stored.IsEmpty ? "{}\n" : reader.ReadToEnd(), changes, lists);
        }

        byte[] bytes = Encoding.UTF8.GetBytes(document);
        Dictionary<ZnodePath, ReadOnlyMemory<byte>> desired = CopyData();
        desired[Root] = stored.Span is [0x1f, 0x8b, ..] ? ZnodeData.Gzip(bytes) : bytes;
        return desired;
    }
}
