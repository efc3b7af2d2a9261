using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>Finds the settings in a properties file that are not UTF-8. A comment may be in any code page, also after a value.</summary>
internal static class UnreadableSettings
{
    /// <summary>Apache ZooKeeper reads the file as ISO 8859-1. Converting it from another code page would change a data directory's name.</summary>
    private const string Remedy = "Convert the file with 'iconv -f ISO-8859-1 -t UTF-8', which keeps the names of directories that are in use";

    /// <exception cref="ServerConfigurationException">A key or a value is unreadable. The message quotes neither.</exception>
    public static void Refuse(string text, string file)
    {
        if (!SettingsFile.IsUnreadable(text))
            return;

        PropertyEntry[] unreadable = [.. EditedText.ParseProperties(text).Where(static entry => SettingsFile.IsUnreadable(entry.Key + UsedPartOf(entry)))];
        if (unreadable is not [var first, ..])
            return;

        throw new ServerConfigurationException((first.Key + first.Value).Contains('\0', StringComparison.Ordinal)
            ? Invariant($"{file}:{first.Line}: this is not a text file, or it is UTF-16 without a byte order mark. Save it as UTF-8")
            : string.Join('\n', unreadable.Select(entry => Invariant($"{file}:{entry.Line}: the setting is not UTF-8. {Remedy}"))));
    }

    /// <summary>Returns a value without its trailing comment, unless the server uses that comment as a part of the value.</summary>
    private static string UsedPartOf(PropertyEntry entry) => ServerSettings.Find(entry.Key) switch
    {
        null => EditedText.Unquote(entry.Value),
        var setting when PathValue.IsDirectory(setting) && MayExist(entry.Value) => entry.Value,
        var setting when PathValue.IsPath(setting) => PathValue.Unquote(entry.Value),
        var setting => ApacheValues.AllowsComment(setting, entry.Value) ? EditedText.Unquote(entry.Value) : entry.Value,
    };

    /// <summary>Whether a name on the disk starts like an unreadable path. Apache ZooKeeper makes a comment part of the directory's name.</summary>
    private static bool MayExist(string path)
    {
        if (path.Split('\ufffd', 2) is not [var start, _])
            return false;

        try
        {
            string parent = Path.GetDirectoryName(start) is [_, ..] directory ? directory : ".";
            return Directory.Exists(parent) && Directory.EnumerateDirectories(parent)
                .Any(found => Path.GetFileName(found).StartsWith(Path.GetFileName(start), StringComparison.Ordinal));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return true;
        }
    }
}
