using System.Globalization;

namespace Coordination.Recipes;

/// <summary>
/// Ends the data of a holder that has exceeded its maximum hold time, as <c>_c_overdue=MS</c> or as the last field of a marker. The holder
/// writes it itself, because the age of its znode includes its wait.
/// </summary>
internal static class OverdueMark
{
    private const string Word = " _c_overdue=";
    private const string Field = ";overdue=";

    /// <summary>Adds the mark in place of the note of the holder's wait. After a marker, it continues that word, because a reader ignores only one.</summary>
    public static string AddTo(string data, TimeSpan limit)
    {
        string rest = HeldLock.RemoveFrom(RemoveFrom(data));
        bool hasMarker = rest.LastIndexOf(' ') is >= 0 and var space && ContenderName.IsProtected(rest[(space + 1)..]);
        return Invariant($"{rest}{(hasMarker ? Field : Word)}{limit.Ticks / TimeSpan.TicksPerMillisecond}");
    }

    public static string RemoveFrom(string data) => LimitIn(data) is null ? data : data[..StartIn(data)];

    /// <summary>Returns the limit that the holder has exceeded, or null.</summary>
    public static TimeSpan? LimitIn(string data) => StartIn(data) is >= 0 and var start
        && uint.TryParse(data.AsSpan(data.IndexOf('=', start) + 1), NumberStyles.None, CultureInfo.InvariantCulture, out uint milliseconds)
            ? TimeSpan.FromMilliseconds(milliseconds)
            : null;

    private static int StartIn(string data) => Math.Max(data.LastIndexOf(Word, StringComparison.Ordinal), data.LastIndexOf(Field, StringComparison.Ordinal));
}
