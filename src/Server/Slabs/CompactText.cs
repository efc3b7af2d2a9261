using System.Text;
using System.Text.Unicode;

namespace Coordination.Server.Slabs;

/// <summary>Stores text as UTF-8, which halves the size of ASCII strings, and compares it with strings without allocating.</summary>
internal static class CompactText
{
    /// <summary>Whether UTF-8 bytes encode the given text.</summary>
    public static bool Equals(ReadOnlySpan<byte> bytes, ReadOnlySpan<char> text)
    {
        // If the lengths are equal, only ASCII text can match: any other character takes more UTF-8 bytes than UTF-16 code units.
        if (bytes.Length == text.Length)
            return Ascii.Equals(bytes, text);
        return bytes.Length > text.Length && bytes.Length <= 3 * text.Length && EqualsBeyondAscii(bytes, text);
    }

    public static int SizeOf(ReadOnlySpan<char> text) => Encoding.UTF8.GetByteCount(text);

    public static byte[] ToBytes(ReadOnlySpan<char> text)
    {
        var bytes = new byte[SizeOf(text)];
        Encoding.UTF8.GetBytes(text, bytes);
        return bytes;
    }

    private static bool EqualsBeyondAscii(ReadOnlySpan<byte> bytes, ReadOnlySpan<char> text)
    {
        Span<char> part = stackalloc char[256];
        while (!bytes.IsEmpty)
        {
            Utf8.ToUtf16(bytes, part, out int read, out int written);
            if (!text.StartsWith(part[..written]))
                return false;
            bytes = bytes[read..];
            text = text[written..];
        }

        return text.IsEmpty;
    }
}
