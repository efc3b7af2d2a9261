using System.Globalization;
using System.Text;

namespace Coordination.Protocol;

/// <summary>Keeps the names and values in a log event or an exception message from forging log lines or controlling a terminal.</summary>
internal static class MessageText
{
    /// <summary>Writes line breaks as <c>\n</c> and <c>\r</c>, and other unsafe characters like <c>\x1b</c> or <c>\u202e</c>.</summary>
    /// <remarks>
    /// The notation is the tool's. A backslash is not escaped, so Windows paths stay readable, and escaping a message again changes nothing.
    /// </remarks>
    public static string OneLine(string text)
    {
        if (IsOneLine(text))
            return text;

        var line = new StringBuilder(text.Length);
        foreach (char c in text)
        {
            if (IsUnsafe(c))
                line.Append(EscapeOf(c));
            else
                line.Append(c);
        }

        return line.ToString();
    }

    /// <summary>Whether <see cref="OneLine"/> leaves the text as it is.</summary>
    public static bool IsOneLine(ReadOnlySpan<char> text)
    {
        foreach (char c in text)
        {
            if (IsUnsafe(c))
                return false;
        }

        return true;
    }

    /// <summary>Cuts text for a message, without splitting a surrogate pair.</summary>
    public static string Shorten(string text, int length = 300) =>
        text.Length <= length ? text : $"{text.AsSpan(0, char.IsLowSurrogate(text[length]) ? length - 1 : length)}...";

    // The ranges hold the line and paragraph separators and the characters that reorder the text after them. Other format characters, such
    // as joiners and direction marks, are part of ordinary words and emoji.
    private static bool IsUnsafe(char c) =>
        (char.IsControl(c) && c != '\t') || c is (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069');

    private static string EscapeOf(char c) => c switch
    {
        '\n' => @"\n",
        '\r' => @"\r",
        <= '\xff' => string.Create(CultureInfo.InvariantCulture, $@"\x{(int)c:x2}"),
        _ => string.Create(CultureInfo.InvariantCulture, $@"\u{(int)c:x4}"),
    };
}
