using System.Collections.Immutable;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>An immutable set of configuration keys. Changing a key or listing a section takes logarithmic time in the number of keys.</summary>
internal sealed class ConfigurationValues
{
    /// <summary>
    /// A null entry with this prefix marks the list that it names as stored whole. Older versions read it as a key that no options use, and keep
    /// it when they write. The list's own key cannot be the mark, because an empty list needs its empty value.
    /// </summary>
    public const string ListMark = "$lists:";

    private static readonly ImmutableHashSet<string> NoNames = ImmutableHashSet.Create<string>(StringComparer.OrdinalIgnoreCase);

    /// <summary>Maps each section prefix (empty, or ending in a colon) to its child names.</summary>
    private readonly ImmutableDictionary<string, ImmutableHashSet<string>> _sections;
    private readonly ImmutableHashSet<string> _marks;

    private ConfigurationValues(
        ImmutableDictionary<string, string?> keys, ImmutableDictionary<string, ImmutableHashSet<string>> sections, ImmutableHashSet<string> marks) =>
        (Keys, _sections, _marks) = (keys, sections, marks);

    public static ConfigurationValues Empty { get; } = new(
        ImmutableDictionary.Create<string, string?>(StringComparer.OrdinalIgnoreCase),
        ImmutableDictionary.Create<string, ImmutableHashSet<string>>(StringComparer.OrdinalIgnoreCase),
        NoNames);

    public ImmutableDictionary<string, string?> Keys { get; }

    /// <summary>The lists that were stored whole. A mark whose list another client has deleted does not count.</summary>
    public ImmutableHashSet<string> Lists => field ??= _marks.Except(_marks.Where(list => !IsWholeList(list)));

    /// <summary>The keys and the marks, as they are stored.</summary>
    public ImmutableDictionary<string, string?> Entries => Keys.SetItems(_marks.Select(static list => new KeyValuePair<string, string?>(ListMark + list, null)));

    /// <summary>Returns the list that an entry marks, or null if the entry is a key.</summary>
    public static string? ListMarkedBy(string key, string? value) =>
        value is null && key.StartsWith(ListMark, StringComparison.OrdinalIgnoreCase) ? key[ListMark.Length..] : null;

    public static ConfigurationValues From(IEnumerable<KeyValuePair<string, string?>> keys) =>
        keys.Aggregate(Empty, static (values, pair) => values.With(pair.Key, pair.Value));

    public ConfigurationValues With(string key, string? value) => ListMarkedBy(key, value) is { } list
        ? new(Keys, _sections, _marks.Add(list))
        : new ConfigurationValues(Keys.SetItem(key, value), _sections, _marks).Index(key);

    public ConfigurationValues Without(string key) => Keys.ContainsKey(key) ? new ConfigurationValues(Keys.Remove(key), _sections, _marks).Index(key)
        : ListMarkedBy(key, value: null) is { } list ? new(Keys, _sections, _marks.Remove(list)) : this;

    /// <summary>Whether a key is at or under an element that a whole list does not have, so that no earlier source may supply it.</summary>
    public bool Drops(string key) => !_marks.IsEmpty
        && KeySections.ElementsOf(key).Any(element => ConfigurationPath.GetParentPath(element) is { } list && IsWholeList(list) && !Contains(element));

    /// <summary>Lists the names of a section's children, in no particular order.</summary>
    /// <param name="section">The path of the section, or null for the top level.</param>
    public IEnumerable<string> ChildrenOf(string? section) =>
        _sections.GetValueOrDefault(section is null ? "" : section + ConfigurationPath.KeyDelimiter, NoNames);

    /// <summary>Whether a key has different values in the two sets, or if only one of them has it, drops it or has it as a whole list.</summary>
    public bool Differs(ConfigurationValues other, string key) =>
        Keys.TryGetValue(key, out string? own) != other.Keys.TryGetValue(key, out string? value) || own != value
        || IsWholeList(key) != other.IsWholeList(key) || Drops(key) != other.Drops(key);

    public IEnumerable<string> KeysThatDiffer(ConfigurationValues other) =>
        other == this ? [] : Keys.Keys.Concat(_marks).Union(other.Keys.Keys.Concat(other._marks), NoNames.KeyComparer).Where(key => Differs(other, key));

    /// <summary>Whether a path is a key, a section or the top level.</summary>
    public bool Has(string path) => path.Length == 0 || Contains(path);

    /// <summary>Adds a path to its section or removes it. A section is listed in its parent while it has a value or a child.</summary>
    private ConfigurationValues Index(string path)
    {
        int start = path.LastIndexOf(':') + 1;
        ImmutableHashSet<string> before = _sections.GetValueOrDefault(path[..start], NoNames);
        ImmutableHashSet<string> names = Contains(path) ? before.Add(path[start..]) : before.Remove(path[start..]);
        ConfigurationValues next = new(Keys, names.IsEmpty ? _sections.Remove(path[..start]) : _sections.SetItem(path[..start], names), _marks);
        return start == 0 || names.IsEmpty == before.IsEmpty ? next : next.Index(path[..(start - 1)]);
    }

    private bool IsWholeList(string path) => _marks.Contains(path) && (Keys.GetValueOrDefault(path) is "" || ChildrenOf(path).Any());

    private bool Contains(string path) => Keys.ContainsKey(path) || _sections.ContainsKey(path + ConfigurationPath.KeyDelimiter);
}
