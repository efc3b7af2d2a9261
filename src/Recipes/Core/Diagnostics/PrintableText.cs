using System.Globalization;
using System.Text;

namespace Coordination.Recipes;

/// <summary>Keeps a user's text short and on one line of a log, without characters that a terminal would interpret.</summary>
internal static class PrintableText
{
    private const int MaxLength = 250;
    private const int MaxCleanLength = 500;

    public static string Of(string text)
    {
        var printable = new StringBuilder();
        foreach (char c in text.AsSpan(0, Math.Min(text.Length, MaxLength)))
        {
            bool isUnsafe = char.GetUnicodeCategory(c)
                is UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
            printable.Append(isUnsafe ? Invariant($@"\u{(int)c:x4}") : c);
        }

        return printable.ToString();
    }

    /// <summary>Shortens text and removes control characters, so that it is safe to store and to print.</summary>
    public static string Clean(string text) =>
        string.Concat(text.EnumerateRunes().Take(MaxCleanLength).Select(static rune => Rune.IsControl(rune) ? " " : rune.ToString()));
}
