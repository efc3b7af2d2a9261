using System.Collections;
using System.Text.RegularExpressions;
using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>Applies keys and values from any source to the options. It reports an invalid setting and continues.</summary>
/// <param name="corrects">Whether to correct invalid values as Apache ZooKeeper does. False for an application's own section.</param>
internal sealed partial class SettingsReader(CoordinationServerOptions options, ConfigurationReport report, bool corrects = true)
{
    /// <summary>The location that messages give for a setting from the command line.</summary>
    public const string CommandLine = "command line";

    /// <summary>The keys found so far that may prevent startup. <see cref="Complete"/> checks them once all settings are known.</summary>
    private readonly List<(UnsupportedSetting Setting, string Value, string Where, string? Key)> _refused = [];

    /// <summary>Applies one setting.</summary>
    /// <param name="key">The key, with or without the prefix <c>zookeeper.</c>.</param>
    /// <param name="where">The location, for messages.</param>
    /// <param name="line">The unparsed line if the source is a <c>zoo.cfg</c> or a substitute for one; otherwise null.</param>
    /// <returns>False if the key is unknown.</returns>
    public bool Apply(string key, string value, string where, string? line = null)
    {
        if (SecuritySettings.TryApplyNumbered(ServerSettings.Plain(key), value, options))
            return true;
        if (ServerSettings.Find(key) is not { } setting)
            return ApplyUnsupported(ServerSettings.FindRefused(key), ServerSettings.FindIgnored(key), value, where, key);

        // In a Windows path such as C:\new, the file format turns the backslash into a line break. PathValue corrects that.
        if (setting.IsPasted(line is null ? value : value.ReplaceLineEndings("")))
        {
            report.Add($"{where}: {key} {PastedContent.Refusal}");
            return true;
        }

        if (corrects)
            value = PathValue.IsPath(setting) ? PathValue.Resolve(setting, value, line, where, report) : Correct(setting, value, where);
        if (!setting.Accepts(value))
        {
            report.Add($"{where}: {key}={value} is not allowed; it must be {setting.Range}");
            return true;
        }

        setting.Apply(options, value);
        if (setting.Key == "jute.maxbuffer")
            options.ApacheIgnoresMaxRequestSize = line is not null || key != setting.Key;
        return true;
    }

    /// <summary>Applies <c>-Dname=value</c> and ignores all other JVM flags.</summary>
    public void ApplyDefinition(string flag, string where)
    {
        if (!flag.StartsWith("-D", StringComparison.Ordinal))
            return;

        if (flag[2..].Split('=', 2) is not [var key, var value])
        {
            if (where == CommandLine)
                report.Warn($"{where}: '{flag}' has no value and is ignored");
            return;
        }

        options.Security.Sasl.JavaProperties[key] = value;
        if (!Apply(key, value, where) && (where == CommandLine || key.StartsWith("zookeeper.", StringComparison.Ordinal)))
            report.Warn($"{where}: the property '{key}' is unknown and ignored");
    }

    /// <summary>Applies the flags in <c>JVMFLAGS</c> and <c>SERVER_JVMFLAGS</c>, then the <c>ZOOKEEPER_*</c> variables.</summary>
    public void ApplyEnvironment(IDictionary environment)
    {
        foreach (string variable in (ReadOnlySpan<string>)["JVMFLAGS", "SERVER_JVMFLAGS"])
        {
            foreach (string flag in SplitWords(environment[variable] as string))
                ApplyDefinition(flag, variable);
        }

        SortedSet<string> variables = new(
            environment.Keys.OfType<string>().Where(static name => name.StartsWith(ServerSetting.EnvironmentPrefix, StringComparison.Ordinal)),
            StringComparer.Ordinal);
        if (variables.Count == 0)
            return;

        foreach (ServerSetting setting in ServerSettings.Supported)
        {
            foreach (string variable in setting.Names.Select(ServerSetting.EnvironmentName).Where(variables.Remove))
                Apply(setting.Key, $"{environment[variable]}", $"environment {variable}");
        }

        // An unknown variable causes no warning, because it can belong to another program.
        foreach (string variable in variables.Where(static name => !PlatformVariable().IsMatch(name)))
        {
            string value = $"{environment[variable]}";
            if (SecuritySettings.TryApplyNumbered(variable[ServerSetting.EnvironmentPrefix.Length..].Replace('_', '.'), value, options))
                continue;

            ApplyUnsupported(
                RefusedSettings.Table.FirstOrDefault(setting => setting.CoversVariable(variable)),
                IgnoredSettings.Table.FirstOrDefault(setting => setting.CoversVariable(variable)),
                value,
                $"environment {variable}",
                key: null);
        }
    }

    /// <summary>
    /// Reports the keys that prevent startup. Call it after reading all sources, because some of those keys are errors only in combination
    /// with other settings.
    /// </summary>
    public void Complete()
    {
        ReportRefused();
        foreach ((UnsupportedSetting setting, _, string where, string? key) in _refused)
            WarnOfNoEffect(where, key, setting.Condition!.Otherwise);
    }

    /// <summary>Reports the settings that the options so far rule out. <see cref="Complete"/> checks the others again.</summary>
    public void ReportRefused() => _refused.RemoveAll(entry =>
    {
        (UnsupportedSetting setting, string value, string where, string? key) = entry;
        if (setting.Condition is { } condition && !condition.Holds(options, value))
            return false;

        report.Add($"{where}: {key ?? "this setting"} cannot be used: {setting.Reason}");
        return true;
    });

    /// <summary>Splits a variable at white space, as a shell does. A value from a YAML manifest can contain line breaks.</summary>
    public static string[] SplitWords(string? text) => text?.Split([' ', '\t', '\n', '\r'], StringSplitOptions.RemoveEmptyEntries) ?? [];

    /// <summary>
    /// Matches the variables that Kubernetes sets for a Service, such as <c>ZOOKEEPER_SSL_SERVICE_HOST</c>, but no setting.
    /// </summary>
    [GeneratedRegex(
        "_SERVICE_HOST$|_SERVICE_PORT(_|$)|_PORT_[0-9]+_(TCP|UDP|SCTP)(_|$)|^ZOOKEEPER_(SSL|ADMIN|OBSERVER|TEST)_PORT$",
        RegexOptions.ExplicitCapture,
        1000)]
    private static partial Regex PlatformVariable();

    private string Correct(ServerSetting setting, string value, string where)
    {
        string unprefixed = EditedText.Unquote(value);
        if (unprefixed != value && ApacheValues.AllowsComment(setting, value))
        {
            report.Warn($"{where}: {setting.Key} has a comment or quotes in its value. Using '{unprefixed}'. Put a comment on its own line");
            value = unprefixed;
        }

        if (ApacheValues.Correct(setting, value, options) is not { } corrected)
            return value;

        report.Warn($"{where}: {setting.Key}={value} is not a valid value. Using {corrected} instead");
        return corrected;
    }

    private bool ApplyUnsupported(UnsupportedSetting? refused, UnsupportedSetting? ignored, string value, string where, string? key)
    {
        value = EditedText.Unquote(value);
        if (refused is not null && !refused.IsHarmless(value))
            _refused.Add((refused, value, where, key));
        else if (refused is null && ignored is not null && !ignored.IsHarmless(value))
            WarnOfNoEffect(where, key, ignored.Reason);
        return (refused ?? ignored) is not null;
    }

    private void WarnOfNoEffect(string where, string? key, string reason) =>
        report.Warn($"{where}: {(key is null ? "this setting" : $"'{key}'")} has no effect: {reason}");
}
