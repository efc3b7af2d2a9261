using System.Text.RegularExpressions;

namespace Coordination.Server.Configuration;

/// <summary>Expands <c>${name}</c> in the value of a JAAS option, as Java's <c>PropertyExpander</c> does.</summary>
internal static partial class JaasValue
{
    /// <summary>Matches a reference, or what Java copies unchanged: <c>${{...}}</c>, and the rest after an unclosed <c>${</c>.</summary>
    [GeneratedRegex(@"\$\{(\{.*?(\}\}|\z)|(?<name>[^}]*)\}|.*)", RegexOptions.ExplicitCapture | RegexOptions.Singleline, 10_000)]
    private static partial Regex Reference { get; }

    [GeneratedRegex(@"^\$\{[\w.-]{1,80}\}\z", RegexOptions.None, 10_000)]
    private static partial Regex Placeholder { get; }

    /// <summary>Expands a value in one pass, so that a property can supply a password that contains <c>${</c>.</summary>
    /// <param name="properties">The <c>-D</c> flags.</param>
    /// <returns>The value, and why it must not be used. The problem follows "the value of KEY".</returns>
    public static (string Value, string? Problem) Expand(string written, IReadOnlyDictionary<string, string>? properties)
    {
        if (written.Contains('\ufffd', StringComparison.Ordinal))
            return (written, "is not UTF-8. Save the file as UTF-8");

        bool isKnown = true;
        string value = Reference.Replace(written, match =>
        {
            string? text = match.Groups["name"] is { Success: true } name ? Find(name.Value, properties) : match.Value;
            isKnown &= text is not null;
            return text ?? "";
        });
        if (isKnown)
            return (value, value.Length == 0 && written.Length > 0 ? "is empty after its properties are expanded. Give them a value with -D" : null);

        // In any other value, the name can be a part of the password.
        string shown = Placeholder.IsMatch(written) ? written[2..^1] : "NAME";
        return (value, $"contains ${{{shown}}}, which no property defines. As in Java, environment variables are not expanded. "
            + $"Write the value into the file, or add -D{shown}=VALUE to SERVER_JVMFLAGS");
    }

    private static string? Find(string name, IReadOnlyDictionary<string, string>? properties) =>
        name == "/" ? $"{Path.DirectorySeparatorChar}" : properties?.GetValueOrDefault(name) ?? name switch
        {
            "file.separator" => $"{Path.DirectorySeparatorChar}",
            "user.dir" => Environment.CurrentDirectory,
            "user.home" when Environment.GetFolderPath(Environment.SpecialFolder.UserProfile) is [_, ..] home => home,
            "user.name" => Environment.UserName,
            _ => null,
        };
}
