using System.Text;
using Coordination.Server;
using Coordination.Server.Configuration;

namespace Coordination.Architecture.Tests;

/// <summary>Generates the tables of docs/reference/configuration.md from the server's settings.</summary>
internal static class SettingsDocument
{
    public const string Path = "docs/reference/configuration.md";

    public static IEnumerable<(string Heading, string Table)> Tables() =>
    [
        .. ServerSettings.Groups.Select(static group => (group.Title, Supported(group))),
        ("Rejected keys", Unsupported(RefusedSettings.Table)),
        ("Ignored keys", Unsupported(IgnoredSettings.Table)),
    ];

    /// <summary>Replaces the table at the end of the section with the given heading, or adds the table if the section has none.</summary>
    public static string Replace(string document, string heading, string table)
    {
        int start = document.IndexOf($"\n## {heading}\n", StringComparison.Ordinal);
        Assert.True(start >= 0, $"The page has no heading '{heading}'");
        int end = document.IndexOf("\n## ", start + 1, StringComparison.Ordinal);
        string section = end < 0 ? document[start..] : document[start..end];
        int first = section.IndexOf("\n|", StringComparison.Ordinal);
        string text = (first < 0 ? section : section[..first]).TrimEnd('\n');
        return $"{document[..start]}{text}\n\n{table}\n{(end < 0 ? "" : document[end..])}";
    }

    private static string Supported(SettingGroup group)
    {
        StringBuilder text = new("| key | unit | default | range | meaning |\n| --- | --- | --- | --- | --- |");
        foreach (ServerSetting setting in group.Settings)
        {
            string names = string.Join(", ", setting.Names.Select(static name => $"`{name}`"));
            string range = setting.Range.Replace("a whole number from ", "", StringComparison.Ordinal)
                .Replace("a number from ", "", StringComparison.Ordinal)
                .Replace(" to 2147483647", " or more", StringComparison.Ordinal);
            text.Append('\n').Append($"| {names} | {setting.Unit} | {setting.Default ?? DefaultOf(setting)} | {range} | {setting.Description} |");
        }

        return text.ToString();
    }

    private static string Unsupported(IEnumerable<UnsupportedSetting> table) =>
        "| key | reason |\n| --- | --- |\n"
        + string.Join('\n', table.GroupBy(static setting => setting.Reason).Select(static group =>
            $"| {string.Join(", ", group.Select(static setting => $"`{setting.Pattern}`"))} | {group.Key} |"));

    /// <summary>
    /// Formats a setting's default. If the default differs for a server without a configuration file or for an embedded server, adds those
    /// values too.
    /// </summary>
    private static string DefaultOf(ServerSetting setting)
    {
        string withFile = setting.Show(CoordinationServerOptions.ForConfigurationFile());
        string without = setting.Show(new CoordinationServerOptions());
        string embedded = setting.Show(new EmbeddedServerOptions().ToServerOptions("temporary", 0));
        return withFile
            + (without == withFile ? "" : $"; without a file: {without}")
            + (embedded == without ? "" : $"; embedded: {embedded}");
    }
}
