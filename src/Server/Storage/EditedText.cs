using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>Reads the text files that operators edit, whichever editor or shell saved them.</summary>
internal static class EditedText
{
    /// <summary>White space, and what editors leave behind: no-break and zero-width spaces, a byte order mark and a DOS end mark.</summary>
    private static readonly char[] Invisible = [' ', '\t', '\f', '\u00a0', '\u200b', '\ufeff', '\u001a', '\0'];

    /// <summary>Decodes UTF-8, or the encoding that a byte order mark names. Other bytes become U+FFFD.</summary>
    /// <returns>The text, with <c>\n</c> as its only line break.</returns>
    public static string Decode(ReadOnlySpan<byte> bytes) => SettingsFile.Decode(bytes);

    /// <summary>Parses Java properties. It strips invisible characters from keys, and trailing comments from member lines.</summary>
    public static List<PropertyEntry> ParseProperties(string text) =>
    [
        .. JavaProperties.Parse(string.Join('\n', text.Split('\n').Select(static line => line.TrimStart(Invisible))))
            .Select(static entry => entry with { Key = Trim(entry.Key) })
            .Select(static entry => QuorumConfiguration.IsKey(entry.Key) ? entry with { Value = Unquote(entry.Value) } : entry),
    ];

    /// <summary>Removes a trailing comment, enclosing quotes and invisible characters, all of which Java keeps in a value.</summary>
    /// <param name="value">A value that is not a password.</param>
    /// <param name="markers">The characters that start a comment after white space.</param>
    public static string Unquote(string value, string markers = "#")
    {
        int end = 0;
        while (end < value.Length && !(markers.Contains(value[end], StringComparison.Ordinal) && (end == 0 || char.IsWhiteSpace(value[end - 1]))))
            end++;
        string bare = Trim(value[..end]);
        return bare is ['"', .., '"'] or ['\'', .., '\''] or ['\u201c', .., '\u201d'] ? bare[1..^1] : bare;
    }

    private static string Trim(string text) => text.Trim(Invisible);
}
