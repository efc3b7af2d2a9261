using System.Text;
using System.Text.RegularExpressions;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>
/// Decides which path a setting refers to. Java's properties parser treats a trailing comment and quotes as part of the value, drops single
/// backslashes and reads UTF-8 as ISO 8859-1. Apache ZooKeeper may therefore have stored its data in a directory whose name the operator
/// did not intend. If that directory has data, this server must keep using it.
/// </summary>
internal static partial class PathValue
{
    public static bool IsPath(ServerSetting setting) =>
        setting.Key is "dataDir" or "dataLogDir" or "dynamicConfigFile" or "java.security.auth.login.config" or "java.security.krb5.conf"
            or "coordination.ensembleSecretFile" or "coordination.superUserTrustStore"
        || setting.Key.EndsWith(".location", StringComparison.Ordinal)
        || setting.Key.EndsWith(".keyPath", StringComparison.Ordinal)
        || setting.Key.EndsWith(".passwordPath", StringComparison.Ordinal);

    public static bool IsDirectory(ServerSetting setting) => setting.Key is "dataDir" or "dataLogDir";

    /// <summary>Removes the quotes and the trailing comment of a path.</summary>
    public static string Unquote(string value) => EditedText.Unquote(value, "#;!");

    /// <summary>Returns the path to use. Warns if that is not the parsed value, or not the path that the operator intended.</summary>
    /// <param name="value">The value as Java parses it.</param>
    /// <param name="line">The unparsed line, if the value is from a file.</param>
    /// <param name="where">The location, for messages.</param>
    public static string Resolve(ServerSetting setting, string value, string? line, string where, ConfigurationReport report)
    {
        string? windowsPath = WindowsPath(line);
        if (windowsPath?.EndsWith('\\') == true)
            report.Add($"{where}: {setting.Key} ends with a backslash, which joins the next line to it. Use forward slashes in paths");

        string meant = Unquote(windowsPath ?? value);
        string inJava = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(value));
        if (meant == value && inJava == value)
            return value;

        string used = IsInUse(setting, value) ? value : IsInUse(setting, inJava) ? inJava : meant;
        string cause = windowsPath is not null ? "single backslashes, which the file format drops"
            : meant != value ? "a comment or quotes, which the file format takes as part of the path"
            : "characters that Apache ZooKeeper reads as ISO 8859-1";
        if (used != meant && IsInUse(setting, meant))
        {
            report.Warn(
                $"{where}: {setting.Key} contains {cause}. Using '{used}', as Apache ZooKeeper does, but '{meant}' holds data too. "
                + "Find out which one is current before you correct the setting, and do not copy one over the other");
        }
        else if (used != meant)
        {
            report.Warn(
                $"{where}: {setting.Key} contains {cause}. Using '{used}' because it already holds data. To use '{meant}', stop the "
                + "server, move the data there and correct the setting");
        }
        else if (used != value)
        {
            report.Warn($"{where}: {setting.Key} contains {cause}. Using '{meant}'. Correct the setting");
        }

        return used;
    }

    /// <summary>
    /// Reports paths that contain an unexpanded shell or template variable. Such a data directory would be created under its literal name,
    /// and the server would serve an empty tree. A directory that a server has already used is still accepted.
    /// </summary>
    public static void CheckVariables(CoordinationServerOptions options, ConfigurationReport report)
    {
        foreach (ServerSetting setting in ServerSettings.Supported.Where(IsPath))
        {
            string path = setting.Show(options);
            if (Variable().Match(path) is not { Success: true } variable)
                continue;
            if (IsDerived(setting, options) || File.Exists(JaasConfiguration.PathOf(path)))
                continue;

            string cause = $"{setting.Key} contains '{variable.Value}', which the server does not expand";
            if (IsDirectory(setting) && (IsInUse(setting, path) || File.Exists(Path.Combine(path, DataDirectoryLock.FileName))))
            {
                report.Warn(
                    $"{cause}. Using '{Path.GetFullPath(path)}' because a server has already used it. Before you correct the setting, "
                    + "find out which directory holds the current data");
            }
            else if (setting.Key.StartsWith("ssl.", StringComparison.Ordinal) || setting.Key == "java.security.krb5.conf")
            {
                // Only warn, because the server may never need this file.
                report.Warn($"{cause}. Write the full path");
            }
            else
            {
                report.Refuse($"{cause}. Write the full path");
            }
        }
    }

    /// <summary>Matches <c>${NAME}</c>, <c>$(NAME)</c>, <c>$NAME</c>, <c>%NAME%</c>, <c>{{ name }}</c> and a leading tilde.</summary>
    [GeneratedRegex(@"\$(\{[^}]*\}?|\([^)]*\)?|[A-Za-z_]\w*)|%[A-Za-z_][\w()]*%|\{\{.*?\}\}|^~", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Variable();

    /// <summary>Whether a setting's path is derived from <c>dataDir</c>: the default log directory, or the generated secret file.</summary>
    private static bool IsDerived(ServerSetting setting, CoordinationServerOptions options) => setting.Key switch
    {
        "dataLogDir" => options.DataLogDirectory is null,
        "coordination.ensembleSecretFile" => options.Security.CreateEnsembleSecret,
        _ => false,
    };

    /// <summary>Returns the unparsed value if it starts with a drive letter and a single backslash.</summary>
    private static string? WindowsPath(string? line) =>
        line?.Split('=', 2) is [_, var text] && text.Trim().TrimStart('"') is [var drive, ':', '\\', not '\\', ..] && char.IsAsciiLetter(drive)
            ? text.Trim()
            : null;

    private static bool IsInUse(ServerSetting setting, string path)
    {
        if (!IsDirectory(setting))
            return File.Exists(path);

        string files = Path.Combine(path, DataFileName.FormatDirectory);
        try
        {
            return File.Exists(Path.Combine(path, MyIdFile.Name)) || (Directory.Exists(files) && Directory.EnumerateFiles(files).Any());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Assume that an unreadable directory holds data. The server reports the error later, when it opens the directory.
            return true;
        }
    }
}
