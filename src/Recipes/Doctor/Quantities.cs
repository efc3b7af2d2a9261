using System.Globalization;

namespace Coordination.Recipes.Doctor;

/// <summary>Formats numbers and names in the same way for the dashboard and the tool.</summary>
internal static class Quantities
{
    private const int MaxPreviewLength = 200;

    /// <summary>Formats a count with its noun, such as <c>1,200 znodes</c>.</summary>
    public static string Count(long count, string noun) => Invariant($"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    /// <summary>Lists the first five names, and counts the others.</summary>
    public static string Some(IReadOnlyCollection<string> names) =>
        string.Join(", ", names.Take(5)) + (names.Count > 5 ? Invariant($" and {names.Count - 5:N0} more") : "");

    public static string Bytes(long bytes) => bytes switch
    {
        < 1 << 10 => Invariant($"{bytes} B"),
        < 1 << 20 => Invariant($"{bytes / 1024.0:0.#} KiB"),
        < 1 << 30 => Invariant($"{bytes / 1048576.0:0.#} MiB"),
        _ => Invariant($"{bytes / 1073741824.0:0.#} GiB"),
    };

    public static string Hex(long value) => $"0x{value:x}";

    public static string Clip(string text) =>
        text.Length <= MaxPreviewLength ? text : text[..(MaxPreviewLength - (char.IsLowSurrogate(text[MaxPreviewLength]) ? 1 : 0))] + "…";

    public static string Date(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);

    /// <summary>Formats a duration with its two largest units, such as <c>3m 20s</c>.</summary>
    public static string Duration(TimeSpan span) => span.TotalSeconds switch
    {
        < 1 => Invariant($"{Math.Max(0, (int)span.TotalMilliseconds)}ms"),
        < 60 => Invariant($"{span.Seconds}s"),
        < 3600 => Invariant($"{span.Minutes}m {span.Seconds}s"),
        < 86400 => Invariant($"{span.Hours}h {span.Minutes}m"),
        _ => Invariant($"{span.Days}d {span.Hours}h"),
    };
}
