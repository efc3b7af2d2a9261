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

    private const string Filters = ":EnabledFor";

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

    public bool HasLists => !_marks.IsEmpty;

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

    /// <summary>Whether no earlier source may supply a key: it is in an element that a whole list lacks, or it would overrule a flag.</summary>
    public bool Drops(string key) => ElementsOf(key).Any(element => !Contains(element)) || OverrulesFlag(key);

    /// <summary>Returns the outermost element of a whole list that is or contains a key, or null.</summary>
    public string? ElementOf(string key) => ElementsOf(key).LastOrDefault();

    /// <summary>Returns the outermost whole list that is or contains a key, or null.</summary>
    public string? ListOf(string key) => ElementOf(key) is { } element ? KeyReads.ParentOf(element) : IsWholeList(key) ? key : null;

    /// <summary>Whether a key has a value that is not empty. Any other key under it then contradicts its shape.</summary>
    public bool HasText(string key) => !string.IsNullOrEmpty(Keys.GetValueOrDefault(key));

    /// <summary>Whether another source has a different value or shape at or under a path.</summary>
    public bool IsContradictedBy(IConfigurationProvider other, string path)
    {
        bool hasOwn = Keys.TryGetValue(path, out string? own);
        if (other.TryGet(path, out string? value) && (hasOwn || ChildrenOf(path).Any()) && Normalized(own) != Normalized(value))
            return true;

        return other.GetChildKeys([], path).Distinct(StringComparer.OrdinalIgnoreCase).Select(name => ConfigurationPath.Combine(path, name))
            .Any(child => Contains(child) ? IsContradictedBy(other, child) : HasText(path));

        // The JSON source reads true as "True".
        static string Normalized(string? text) => bool.TryParse(text, out bool flag) ? flag.ToString() : text ?? "";
    }

    /// <summary>Whether a key belongs to a flag's filters, or is a flag that has some.</summary>
    public bool ConcernsFilters(string key) => key.Contains(Filters, StringComparison.OrdinalIgnoreCase) || Contains(key + Filters);

    /// <summary>Lists the flags that have filters.</summary>
    public IEnumerable<string> FilteredFlags() => Keys.Keys.Select(static key => key[..Math.Max(0, key.IndexOf(Filters, StringComparison.OrdinalIgnoreCase))])
        .Where(static flag => flag.Length > 0).Distinct(StringComparer.OrdinalIgnoreCase);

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

    private IEnumerable<string> ElementsOf(string key) =>
        HasLists ? KeySections.ElementsOf(key).Where(element => ConfigurationPath.GetParentPath(element) is { } list && IsWholeList(list)) : [];

    /// <summary>Microsoft.FeatureManagement ignores a flag's filters beside <c>true</c>, and ignores <c>false</c> beside filters.</summary>
    private bool OverrulesFlag(string key)
    {
        int end = key.IndexOf(Filters, StringComparison.OrdinalIgnoreCase);
        if (Keys.ContainsKey(key))
            return false;
        if (end <= 0 || key.AsSpan(end + Filters.Length) is not ([] or [':', ..]))
            return Contains(key + Filters);

        string filters = key[..(end + Filters.Length)];
        if (ChildrenOf(filters).Any())
            return key.Length == filters.Length;
        return bool.TryParse(Keys.GetValueOrDefault(filters) ?? Keys.GetValueOrDefault(key[..end]), out bool isOn) && !isOn;
    }

    private bool IsWholeList(string path) => _marks.Contains(path) && (Keys.GetValueOrDefault(path) is "" || ChildrenOf(path).Any());

    private bool Contains(string path) => Keys.ContainsKey(path) || _sections.ContainsKey(path + ConfigurationPath.KeyDelimiter);
}
