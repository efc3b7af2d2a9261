using System.Text.Json.Nodes;
using Coordination.Recipes.Doctor;

namespace Coordination.Dashboard;

internal static class ViewJson
{
    public static JsonArray List(IEnumerable<JsonNode> items) => new(items.ToArray<JsonNode?>());

    /// <summary>Formats a 64-bit number as hexadecimal text, because JavaScript would round a JSON number that large.</summary>
    public static string Hex(long value) => Quantities.Hex(value);

    public static string Clip(string text) => Quantities.Clip(text);

    public static JsonObject Progress<T>(ScanState<T> scan) => new()
    {
        ["isComplete"] = scan.IsComplete,
        ["isTruncated"] = scan.IsTruncated,
        ["visited"] = scan.Visited,
        ["skipped"] = scan.Skipped.Count,
        ["skippedNames"] = scan.Skipped.Names,
    };
}
