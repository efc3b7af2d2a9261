using System.Text.Json.Nodes;

namespace Coordination.Dashboard;

internal static class ViewJson
{
    private const int MaxPreviewLength = 200;

    public static JsonArray List(IEnumerable<JsonNode> items) => new(items.ToArray<JsonNode?>());

    /// <summary>Formats a 64-bit number as hexadecimal text, because JavaScript would round a JSON number that large.</summary>
    public static string Hex(long value) => $"0x{value:x}";

    public static string Clip(string text) =>
        text.Length <= MaxPreviewLength ? text : text[..(MaxPreviewLength - (char.IsLowSurrogate(text[MaxPreviewLength]) ? 1 : 0))] + "…";

    public static JsonObject Progress<T>(ScanState<T> scan) => new()
    {
        ["isComplete"] = scan.IsComplete,
        ["isTruncated"] = scan.IsTruncated,
        ["visited"] = scan.Visited,
        ["skipped"] = scan.Skipped.Count,
        ["skippedNames"] = scan.Skipped.Names,
    };
}
