using System.Globalization;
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

    /// <summary>Returns the key of every array in a JSON document that the provider accepts.</summary>
    public static HashSet<string> ArraysOf(string json)
    {
        using var document = JsonDocument.Parse(json, new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        HashSet<string> arrays = new(StringComparer.OrdinalIgnoreCase);
        Visit(document.RootElement, key: null);
        return arrays;

        // Skip the elements of an array, because they are replaced together with the array.
        void Visit(JsonElement element, string? key)
        {
            if (element.ValueKind == JsonValueKind.Array)
            {
                arrays.Add(key!);
            }
            else if (element.ValueKind == JsonValueKind.Object)
            {
                foreach (JsonProperty member in element.EnumerateObject())
                    Visit(member.Value, key is null ? member.Name : key + Delimiter + member.Name);
            }
        }
    }

    /// <summary>Whether a key is a numbered element of one of the arrays, or is inside such an element.</summary>
    public static bool IsInElement(string key, HashSet<string> arrays)
    {
        for (; ConfigurationPath.GetParentPath(key) is { } parent; key = parent)
        {
            if (arrays.Contains(parent) && uint.TryParse(key.AsSpan(parent.Length + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _))
                return true;
        }

        return false;
    }
}
