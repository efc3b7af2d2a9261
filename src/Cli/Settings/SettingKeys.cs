using Microsoft.Extensions.Configuration;

namespace Coordination.Cli.Settings;

/// <summary>Relates configuration keys to the sections that contain them.</summary>
internal static class SettingKeys
{
    public const char Delimiter = ':';

    /// <summary>Whether a key is the section or is inside it. A null section contains every key.</summary>
    public static bool IsAtOrUnder(string key, string? section) => section is null
        || (key.StartsWith(section, StringComparison.OrdinalIgnoreCase) && (key.Length == section.Length || key[section.Length] == Delimiter));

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

    /// <summary>Formats a key and its value. A null value has no equals sign, unlike an empty one.</summary>
    public static string Format(string key, string? value) => value is null ? key : $"{key}={value}";
}
