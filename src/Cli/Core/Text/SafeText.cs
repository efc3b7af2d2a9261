using System.Text;
using System.Text.Unicode;

namespace Coordination.Cli;

/// <summary>Makes untrusted text safe to print by writing control characters as visible escapes, such as <c>\x1b</c>.</summary>
internal static class SafeText
{
    /// <summary>Returns the text on one line. Line breaks and tabs become <c>\n</c>, <c>\r</c> and <c>\t</c>.</summary>
    public static string Line(string text) => Escape(text, keepLayout: false);

    /// <summary>Escapes control characters, but keeps line breaks and tabs.</summary>
    public static string Block(string text) => Escape(text.Replace("\r\n", "\n", StringComparison.Ordinal), keepLayout: true);

    /// <summary>Returns a value as text, or null if it is not UTF-8 or contains a zero byte.</summary>
    public static string? AsText(ReadOnlySpan<byte> value) =>
        Utf8.IsValid(value) && !value.Contains((byte)0) ? Encoding.UTF8.GetString(value) : null;

    /// <summary>Returns the start of a value on one line, or its size if it is binary.</summary>
    public static string Preview(ReadOnlySpan<byte> value, int maxLength = 80) => AsText(value) switch
    {
        null => $"(binary, {Formats.Bytes(value.Length)})",
        var text when text.Length > maxLength => Line(text[..(char.IsLowSurrogate(text[maxLength]) ? maxLength - 1 : maxLength)]) + "...",
        var text => Line(text),
    };

    /// <summary>Whether the character moves the cursor, starts an escape sequence or reorders the text around it.</summary>
    public static bool IsUnsafe(char c) => char.IsControl(c) || c is (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069');

    private static string Escape(string text, bool keepLayout)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            return text;

        var safe = new StringBuilder(text.Length);
        foreach (char c in text)
        {
            if (!IsUnsafe(c) || (keepLayout && c is ('\n' or '\t')))
                safe.Append(c);
            else
                safe.Append(c switch { '\n' => @"\n", '\r' => @"\r", '\t' => @"\t", <= '\xff' => $@"\x{(int)c:x2}", _ => $@"\u{(int)c:x4}" });
        }

        return safe.ToString();
    }
}
