using System.Collections.Immutable;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>An immutable set of configuration keys. Changing a key or listing a section takes logarithmic time in the number of keys.</summary>
internal sealed class ConfigurationValues
{
    private static readonly ImmutableHashSet<string> NoNames = ImmutableHashSet.Create<string>(StringComparer.OrdinalIgnoreCase);

    /// <summary>Maps each section prefix (empty, or ending in a colon) to its child names.</summary>
    private readonly ImmutableDictionary<string, ImmutableHashSet<string>> _sections;

    private ConfigurationValues(ImmutableDictionary<string, string?> keys, ImmutableDictionary<string, ImmutableHashSet<string>> sections) =>
        (Keys, _sections) = (keys, sections);

    public static ConfigurationValues Empty { get; } = new(
        ImmutableDictionary.Create<string, string?>(StringComparer.OrdinalIgnoreCase),
        ImmutableDictionary.Create<string, ImmutableHashSet<string>>(StringComparer.OrdinalIgnoreCase));

    public ImmutableDictionary<string, string?> Keys { get; }

    public static ConfigurationValues From(IEnumerable<KeyValuePair<string, string?>> keys) =>
        keys.Aggregate(Empty, static (values, pair) => values.With(pair.Key, pair.Value));

    public ConfigurationValues With(string key, string? value) => new ConfigurationValues(Keys.SetItem(key, value), _sections).Index(key);

    public ConfigurationValues Without(string key) => Keys.ContainsKey(key) ? new ConfigurationValues(Keys.Remove(key), _sections).Index(key) : this;

    /// <summary>Lists the names of a section's children, in no particular order.</summary>
    /// <param name="section">The path of the section, or null for the top level.</param>
    public IEnumerable<string> ChildrenOf(string? section) =>
        _sections.GetValueOrDefault(section is null ? "" : section + ConfigurationPath.KeyDelimiter, NoNames);

    /// <summary>Whether a key has different values in the two sets, or exists in only one of them.</summary>
    public bool Differs(ConfigurationValues other, string key) =>
        Keys.TryGetValue(key, out string? own) != other.Keys.TryGetValue(key, out string? value) || own != value;

    public IEnumerable<string> KeysThatDiffer(ConfigurationValues other) =>
        other == this ? [] : Keys.Keys.Union(other.Keys.Keys, StringComparer.OrdinalIgnoreCase).Where(key => Differs(other, key));

    /// <summary>Whether a path is a key, a section or the top level.</summary>
    public bool Has(string path) => path.Length == 0 || Contains(path);

    /// <summary>Adds a path to its section or removes it. A section is listed in its parent while it has a value or a child.</summary>
    private ConfigurationValues Index(string path)
    {
        int start = path.LastIndexOf(':') + 1;
        ImmutableHashSet<string> before = _sections.GetValueOrDefault(path[..start], NoNames);
        ImmutableHashSet<string> names = Contains(path) ? before.Add(path[start..]) : before.Remove(path[start..]);
        ConfigurationValues next = new(Keys, names.IsEmpty ? _sections.Remove(path[..start]) : _sections.SetItem(path[..start], names));
        return start == 0 || names.IsEmpty == before.IsEmpty ? next : next.Index(path[..(start - 1)]);
    }

    private bool Contains(string path) => Keys.ContainsKey(path) || _sections.ContainsKey(path + ConfigurationPath.KeyDelimiter);
}
