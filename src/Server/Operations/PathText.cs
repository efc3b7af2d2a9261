using System.Text;
using System.Text.Unicode;

namespace Coordination.Server.Operations;

/// <summary>
/// Decodes the UTF-8 paths in requests, replacing invalid bytes with U+FFFD. Invalid paths are not decoded with <see cref="Encoding"/>,
/// because it allocates an array for every invalid byte, and a malicious path can contain a million invalid bytes.
/// </summary>
internal static class PathText
{
    /// <summary>Decodes a path into a buffer that holds at least one character per byte.</summary>
    /// <returns>The number of characters written.</returns>
    public static int Decode(ReadOnlySpan<byte> path, Span<char> text)
    {
        Utf8.ToUtf16(path, text, out _, out int length);
        return length;
    }

    public static string Of(ReadOnlySpan<byte> path)
    {
        if (Utf8.IsValid(path))
            return Encoding.UTF8.GetString(path);

        char[] text = new char[path.Length];
        return new string(text, 0, Decode(path, text));
    }
}
