using Coordination.Recipes;

namespace Coordination.Cli.Settings;

/// <summary>Selects and formats configuration keys for output.</summary>
internal static class SettingKeys
{
    /// <summary>Whether a key equals the section name or is nested under it. A null section contains every key.</summary>
    public static bool IsAtOrUnder(string key, string? section) => section is null
        || (key.StartsWith(section, StringComparison.OrdinalIgnoreCase) && (key.Length == section.Length || key[section.Length] == ':'));

    /// <summary>Formats <c>key=value</c>, or only the key if the value is null.</summary>
    public static string Format(string key, string? value) => value is null ? key : $"{key}={value}";

    /// <summary>Writes the keys that a command changed. It leaves out the values, because this output often ends up in a build log.</summary>
    public static void Report(Output output, IReadOnlyList<ConfigurationKeyChange> changes) => output.Result(
        changes.Select(static change => new { change.Change, change.Key }), changes.Select(static change => change.ToString()));

    public static IEnumerable<string> ToDiff(ConfigurationKeyChange change)
    {
        if (change is { Change: ConfigurationChangeKind.Changed, OldValue: null, NewValue: null })
        {
            yield return $"{change} is a whole list on one side, and single keys on the other";
            yield break;
        }

        if (change.Change != ConfigurationChangeKind.Added)
            yield return "- " + Format(change.Key, change.OldValue);
        if (change.Change != ConfigurationChangeKind.Removed)
            yield return "+ " + Format(change.Key, change.NewValue);
    }
}
