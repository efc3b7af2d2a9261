using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

internal static class KeySections
{
    public const char Delimiter = ':';

    /// <summary>Whether a key is the section or is inside it. A null section contains every key.</summary>
    public static bool IsAtOrUnder(string key, string? section) => section is null
        || (key.StartsWith(section, StringComparison.OrdinalIgnoreCase) && (key.Length == section.Length || key[section.Length] == Delimiter));

    public static bool IsIndex(string name) => name.Length > 0 && name.All(char.IsAsciiDigit);

    /// <summary>Unlike <c>Except</c>, it builds a set only of the removed keys, which are usually few.</summary>
    public static string[] Without(string[] keys, IEnumerable<string> removed)
    {
        HashSet<string> set = new(removed, StringComparer.OrdinalIgnoreCase);
        return keys.Any(set.Contains) ? [.. keys.Where(key => !set.Contains(key))] : keys;
    }

    /// <summary>Returns every section that contains one of the keys.</summary>
    public static HashSet<string> SectionsOf(IEnumerable<string> keys)
    {
        HashSet<string> sections = new(StringComparer.OrdinalIgnoreCase);
        foreach (string key in keys)
        {
            string? section = ConfigurationPath.GetParentPath(key);
            while (section is not null && sections.Add(section))
                section = ConfigurationPath.GetParentPath(section);
        }

        return sections;
    }

    /// <summary>Returns the list elements that contain a key, innermost first.</summary>
    public static IEnumerable<string> ElementsOf(string key) =>
        KeyReads.AncestorsOf(key).Prepend(key).Where(static section => IsIndex(ConfigurationPath.GetSectionKey(section)));

    /// <summary>Lists the values, arrays and objects inside a JSON document with their keys, one at a time.</summary>
    public static IEnumerable<(string Key, JsonElement Value)> Walk(string json)
    {
        using var document = JsonDocument.Parse(Encoding.UTF8.GetBytes(json), new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        foreach ((string Key, JsonElement Value) part in Under(document.RootElement, prefix: ""))
            yield return part;

        static IEnumerable<(string Key, JsonElement Value)> Under(JsonElement parent, string prefix) => (parent.ValueKind switch
        {
            JsonValueKind.Array => parent.EnumerateArray().Select((value, index) => (Key: Invariant($"{prefix}{index}"), Value: value)),
            JsonValueKind.Object => parent.EnumerateObject().Select(member => (Key: prefix + member.Name, member.Value)),
            _ => [],
        }).SelectMany(static child => Under(child.Value, child.Key + Delimiter).Prepend(child));
    }
}
