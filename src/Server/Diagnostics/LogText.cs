using System.Globalization;

namespace Coordination.Server.Diagnostics;

/// <summary>Keeps text from clients and peers from changing how a log is displayed.</summary>
internal static class LogText
{
    /// <summary>Replaces line breaks with spaces, and other invisible characters except the tab with escapes such as <c>\u202e</c>.</summary>
    public static string OneLine(string text)
    {
        string line = text.ReplaceLineEndings(" ");
        return line.Any(NeedsEscape) ? string.Concat(line.Select(static c => NeedsEscape(c) ? $@"\u{(int)c:x4}" : c.ToString())) : line;
    }

    /// <summary>Whether a character could end a log line, control a terminal or reverse the direction of text.</summary>
    public static bool IsInvisible(char character) => char.GetUnicodeCategory(character)
        is UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;

    private static bool NeedsEscape(char character) => character != '\t' && IsInvisible(character);
}
