using System.Collections.Immutable;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>An immutable set of configuration keys. Changing a key or listing a section takes logarithmic time in the number of keys.</summary>
internal sealed class ConfigurationValues
{
    private static readonly ImmutableDictionary<string, int> NoNames = ImmutableDictionary.Create<string, int>(StringComparer.OrdinalIgnoreCase);

    /// <summary>Maps each section prefix (empty, or ending in a colon) to its child names and the number of keys under each.</summary>
    private readonly ImmutableDictionary<string, ImmutableDictionary<string, int>> _sections;

    private ConfigurationValues(ImmutableDictionary<string, string?> keys, ImmutableDictionary<string, ImmutableDictionary<string, int>> sections) =>
        (Keys, _sections) = (keys, sections);

    public static ConfigurationValues Empty { get; } = new(
        ImmutableDictionary.Create<string, string?>(StringComparer.OrdinalIgnoreCase),
        ImmutableDictionary.Create<string, ImmutableDictionary<string, int>>(StringComparer.OrdinalIgnoreCase));

    public ImmutableDictionary<string, string?> Keys { get; }

    public static ConfigurationValues From(IEnumerable<KeyValuePair<string, string?>> keys) =>
        keys.Aggregate(Empty, static (values, pair) => values.With(pair.Key, pair.Value));

    public ConfigurationValues With(string key, string? value) =>
        new(Keys.SetItem(key, value), Keys.ContainsKey(key) ? _sections : CountSegments(key, 1));

    public ConfigurationValues Without(string key) => Keys.ContainsKey(key) ? new(Keys.Remove(key), CountSegments(key, -1)) : this;

    /// <summary>Lists the names of a section's children, in no particular order.</summary>
    /// <param name="section">The path of the section, or null for the top level.</param>
    public IEnumerable<string> ChildrenOf(string? section) =>
        _sections.GetValueOrDefault(section is null ? "" : section + ConfigurationPath.KeyDelimiter, NoNames).Keys;

    /// <summary>Whether a key has different values in the two sets, or exists in only one of them.</summary>
    public bool Differs(ConfigurationValues other, string key) =>
        Keys.TryGetValue(key, out string? own) != other.Keys.TryGetValue(key, out string? value) || own != value;

    public IEnumerable<string> KeysThatDiffer(ConfigurationValues other) =>
        other == this ? [] : Keys.Keys.Union(other.Keys.Keys, StringComparer.OrdinalIgnoreCase).Where(key => Differs(other, key));

    /// <summary>Whether a path is a key, a section or the top level.</summary>
    public bool Has(string path) => path.Length == 0 || Keys.ContainsKey(path) || _sections.ContainsKey(path + ConfigurationPath.KeyDelimiter);

    private ImmutableDictionary<string, ImmutableDictionary<string, int>> CountSegments(string key, int step)
    {
        ImmutableDictionary<string, ImmutableDictionary<string, int>> sections = _sections;
        int start = 0;
        foreach (string segment in key.Split(ConfigurationPath.KeyDelimiter))
        {
            string prefix = key[..start];
            ImmutableDictionary<string, int> names = sections.GetValueOrDefault(prefix, NoNames);
            int count = names.GetValueOrDefault(segment) + step;
            names = count == 0 ? names.Remove(segment) : names.SetItem(segment, count);
            sections = names.IsEmpty ? sections.Remove(prefix) : sections.SetItem(prefix, names);
            start += segment.Length + 1;
        }

        return sections;
    }
}
