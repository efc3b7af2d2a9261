using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Hides the lists of earlier sources for which a provider has its own. A list is a section whose keys are numbers from 0.</summary>
/// <param name="configuration">The configuration that contains the provider.</param>
internal sealed class ListReplacement(IConfiguration configuration)
{
    /// <summary>Whether the provider must behave as if it were empty, because this thread is reading the other sources.</summary>
    public bool IsReadingLocalValues => Readers?.Contains(this) == true;

    [field: ThreadStatic]
    private static List<ListReplacement>? Readers { get; set; }

    /// <summary>Whether a section is a replaced list or a part of one.</summary>
    public bool Covers(ConfigurationValues stored, string section) => Replaces(stored, section) || ListOf(stored, section) is not null;

    /// <summary>Whether a key that is not stored must read as null. A provider has no other way to remove a key of an earlier source.</summary>
    public bool Hides(ConfigurationValues stored, string key) => ListOf(stored, key) is not null && ReadLocal(() => configuration[key]) is not null;

    /// <summary>Names the hidden keys of stored elements, because the binder assigns their null in place of the property's default.</summary>
    public IEnumerable<ConfigurationWarning> Warnings(ConfigurationValues stored) =>
        from key in ReadLocal(() => configuration.AsEnumerable().Select(static pair => pair.Key).ToArray())
        where !IsIndex(ConfigurationPath.GetSectionKey(key)) && !stored.Keys.ContainsKey(key)
        where stored.ChildrenOf(ConfigurationPath.GetParentPath(key)).Any()
        where Hides(stored, key) && configuration[key] is null
        select new ConfigurationWarning(
            key, $"'{key}' is null instead of its default, because only the replaced local list has this key. Store it, or remove it locally.");

    private static bool IsIndex(string name) => name.Length > 0 && name.All(char.IsAsciiDigit);

    private string? ListOf(ConfigurationValues stored, string key)
    {
        for (; ConfigurationPath.GetParentPath(key) is { } parent; key = parent)
        {
            if (IsIndex(ConfigurationPath.GetSectionKey(key)) && Replaces(stored, parent))
                return parent;
        }

        return null;
    }

    private bool Replaces(ConfigurationValues stored, string section)
    {
        bool isEmptyList = stored.Keys.TryGetValue(section, out string? value) && string.IsNullOrEmpty(value);
        if (!isEmptyList && !stored.ChildrenOf(section).Take(1).Any(IsIndex))
            return false;

        string[] local = ReadLocal(() => configuration.GetSection(section).GetChildren().Select(static child => child.Key).ToArray());
        return local.Contains("0", StringComparer.Ordinal) && local.All(IsIndex);
    }

    private T ReadLocal<T>(Func<T> read)
    {
        (Readers ??= []).Add(this);
        try
        {
            return read();
        }
        finally
        {
            Readers.Remove(this);
        }
    }
}
