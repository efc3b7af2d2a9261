using System.Globalization;
using System.Text.Json;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>Finds likely mistakes in an edit. The dashboard does not know the application's types, so it compares with the old value.</summary>
internal static class ValueCheck
{
    private static readonly JsonDocumentOptions Lenient = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    private static readonly (string Name, Func<string, bool> Matches)[] Types =
    [
        ("true or false", static text => bool.TryParse(text, out _)),
        ("a whole number", static text => long.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out _)),
        ("a number", static text => double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out _)),
        ("a duration such as 00:00:30", static text =>
            text.Contains(':', StringComparison.Ordinal) && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out _)),
        ("a URL", static text => text.Contains("://", StringComparison.Ordinal) && Uri.TryCreate(text, UriKind.Absolute, out _)),
        ("a JSON array", static text => KindOf(text) == JsonValueKind.Array),
        ("a JSON object", static text => KindOf(text) == JsonValueKind.Object),
    ];

    /// <summary>Whether text looks like a JSON object, as opposed to a template such as <c>{0} items</c>.</summary>
    public static bool LooksLikeDocument(string text) =>
        (text.AsSpan().TrimStart() is ['{', .. var rest] && rest.TrimStart() is ['"', ..]) || KindOf(text) == JsonValueKind.Object;

    /// <summary>Returns the reason why a configuration source would reject a JSON document, or null.</summary>
    public static string? FindError(ZnodePath path, string? before, string after)
    {
        if (KindOf(before ?? "") != JsonValueKind.Object)
            return LooksLikeDocument(after) && !LooksLikeDocument(before ?? "") ? DocumentError(path, after) : null;

        // If the old JSON object was already invalid as configuration (for example, with both "a" and "A"), accept any new object.
        return KindOf(after) == JsonValueKind.Object && DocumentError(path, before!) is not null ? null : DocumentError(path, after);
    }

    public static IEnumerable<string> FindWarnings(string? before, string after)
    {
        if (before is not null && KindOf(before) == JsonValueKind.Object && KindOf(after) == JsonValueKind.Object)
            return KeysOf(before) is { } old && KeysOf(after) is { } keys ? DocumentWarnings(old, keys).Take(10) : [];

        List<string> warnings = [];
        if (LostType(before, after) is { } type)
            warnings.Add($"The current value is {type}, and the new value is not.");
        if (IsBrokenDocument(after) || (IsBrokenDocument(before ?? "") && KindOf(after) == JsonValueKind.Undefined))
            warnings.Add("The value is not valid JSON.");
        if (after.Trim() is var trimmed && trimmed.Length < after.Length && !trimmed.Contains('\n', StringComparison.Ordinal))
            warnings.Add("The value starts or ends with a space or a line break.");
        return warnings;
    }

    /// <summary>Returns the keys of a value that is a JSON document, or null.</summary>
    public static IReadOnlyDictionary<string, string?>? KeysOf(string text) =>
        LooksLikeDocument(text) ? ConfigurationSnapshot.TryParse(text, "The value", out _)?.Keys : null;

    private static IEnumerable<string> DocumentWarnings(IReadOnlyDictionary<string, string?> before, IReadOnlyDictionary<string, string?> after) =>
        from pair in after
        let type = LostType(before.GetValueOrDefault(pair.Key), pair.Value ?? "")
        where type is not null
        select $"The current value of {pair.Key} is {type}, and the new value is not.";

    private static string? LostType(string? before, string after) =>
        before is not null && Array.Find(Types, type => type.Matches(before)) is { Name: not null } known && !known.Matches(after) ? known.Name : null;

    private static bool IsBrokenDocument(string text) => LooksLikeDocument(text) && KindOf(text) == JsonValueKind.Undefined;

    private static string? DocumentError(ZnodePath path, string text) =>
        ConfigurationSnapshot.TryParse(text, $"The data of {path}", out string? error) is null ? error : null;

    private static JsonValueKind KindOf(string text)
    {
        if (text.AsSpan().TrimStart() is not ['{' or '[' or '/', ..])
            return JsonValueKind.Undefined;

        try
        {
            using var document = JsonDocument.Parse(text, Lenient);
            return document.RootElement.ValueKind;
        }
        catch (JsonException)
        {
            return JsonValueKind.Undefined;
        }
    }
}
