using System.Globalization;
using System.Text;

namespace Coordination.Protocol;

/// <summary>An entry of a Java properties file.</summary>
/// <param name="Key">The unescaped key.</param>
/// <param name="Value">The unescaped value, without trailing white space.</param>
/// <param name="Line">The one-based number of the line on which the entry starts.</param>
internal readonly record struct PropertyEntry(string Key, string Value, int Line);

/// <summary>Parses the Java properties format, which <c>zoo.cfg</c> and ensemble configurations use.</summary>
/// <remarks>
/// Comments start with <c>#</c> or <c>!</c>. A key ends at <c>=</c>, <c>:</c> or white space. A backslash escapes a character or, at the
/// end of a line, continues the line. Parsing never fails.
/// </remarks>
internal static class JavaProperties
{
    /// <summary>Parses all entries in order. A key can occur more than once.</summary>
    /// <param name="text">The text to parse. It can be untrusted input from a peer.</param>
    /// <returns>The entries.</returns>
    public static IReadOnlyList<PropertyEntry> Parse(string text)
    {
        List<PropertyEntry> entries = [];

        // Java does not treat form feeds or other Unicode line separators as line ends.
        string[] lines = text.Split(["\r\n", "\n", "\r"], StringSplitOptions.None);
        for (int i = 0; i < lines.Length; i++)
        {
            int first = i + 1;
            string line = lines[i].TrimStart(' ', '\t', '\f');
            if (line.Length == 0 || line[0] is '#' or '!')
                continue;

            entries.Add(Split(IsContinued(line) ? Joined(line, lines, ref i) : line, first));
        }

        return entries;
    }

    private static string Joined(string line, string[] lines, ref int number)
    {
        StringBuilder joined = new();
        while (IsContinued(line))
        {
            joined.Append(line, 0, line.Length - 1);
            line = number + 1 < lines.Length ? lines[++number].TrimStart(' ', '\t', '\f') : "";
        }

        return joined.Append(line).ToString();
    }

    private static bool IsContinued(string line)
    {
        int backslashes = 0;
        while (backslashes < line.Length && line[^(backslashes + 1)] == '\\')
            backslashes++;
        return backslashes % 2 == 1;
    }

    private static PropertyEntry Split(string line, int number)
    {
        int end = 0;
        while (end < line.Length && line[end] is not ('=' or ':' or ' ' or '\t' or '\f'))
            end += line[end] == '\\' ? 2 : 1;
        end = Math.Min(end, line.Length);

        int value = end;
        while (value < line.Length && line[value] is ' ' or '\t' or '\f')
            value++;
        if (value < line.Length && line[value] is '=' or ':')
        {
            value++;
            while (value < line.Length && line[value] is ' ' or '\t' or '\f')
                value++;
        }

        return new PropertyEntry(Unescape(line[..end]), Unescape(line[value..]).Trim(), number);
    }

    private static string Unescape(string text)
    {
        if (!text.Contains('\\', StringComparison.Ordinal))
            return text;

        StringBuilder plain = new(text.Length);
        for (int i = 0; i < text.Length; i++)
        {
            if (text[i] != '\\' || i + 1 == text.Length)
            {
                plain.Append(text[i]);
                continue;
            }

            char escaped = text[++i];
            if (escaped == 'u' && i + 4 < text.Length
                && ushort.TryParse(text.AsSpan(i + 1, 4), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort unit))
            {
                plain.Append((char)unit);
                i += 4;
            }
            else
            {
                plain.Append(escaped switch { 't' => '\t', 'n' => '\n', 'r' => '\r', 'f' => '\f', _ => escaped });
            }
        }

        return plain.ToString();
    }
}
