using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;
using System.Text.Unicode;
using Coordination.Client;

namespace Coordination.Dashboard;

/// <summary>The data of a znode as text, with what is needed to store an edit in the same format.</summary>
/// <param name="Text">The text, or null if the data is binary.</param>
/// <param name="Marked">The encoding that a byte-order mark specifies, or null for UTF-8 without one.</param>
/// <param name="IsCompressed">Whether the text is stored in gzip format.</param>
internal sealed record StoredValue(string? Text, Encoding? Marked, bool IsCompressed)
{
    private const int MaxDecompressedBytes = 2 * 1024 * 1024;
    private const int MaxDumpBytes = 4096;
    private const int BytesPerLine = 16;

    /// <summary>The encodings to detect. UTF-32 is tested first, because its little-endian byte-order mark starts with UTF-16's.</summary>
    private static readonly Encoding[] MarkedEncodings =
    [
        new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true),
        new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UTF32Encoding(bigEndian: true, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
        new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
    ];

    /// <summary>Control characters that identify binary data, such as a big-endian counter, that happens to be valid UTF-8.</summary>
    private static readonly SearchValues<char> BinaryCharacters =
        SearchValues.Create([.. Enumerable.Range(0, ' ').Select(static code => (char)code).Except("\t\n\r\f\e")]);

    public string Format => Text is null
        ? "binary"
        : (Marked is null ? "UTF-8" : $"{Marked.WebName.ToUpperInvariant()} with BOM") + (IsCompressed ? ", gzip" : "");

    public static StoredValue From(ReadOnlyMemory<byte> data)
    {
        byte[]? decompressed = data.Span is [0x1f, 0x8b, ..] ? Decompress(data) : null;
        ReadOnlyMemory<byte> bytes = decompressed is null ? data : decompressed;
        Encoding? marked = Array.Find(MarkedEncodings, encoding => bytes.Span.StartsWith(encoding.Preamble));
        string? text = Decode(bytes.Span, marked);
        return new(text.AsSpan().ContainsAny(BinaryCharacters) ? null : text, marked, decompressed is not null);
    }

    public static string HexDump(ReadOnlySpan<byte> data)
    {
        var dump = new StringBuilder();
        for (int offset = 0; offset < Math.Min(data.Length, MaxDumpBytes); offset += BytesPerLine)
        {
            byte[] line = data.Slice(offset, Math.Min(BytesPerLine, data.Length - offset)).ToArray();
            string hex = string.Join(' ', line.Select(static value => $"{value:x2}"));
            string characters = string.Concat(line.Select(static value => value is >= 0x20 and < 0x7f ? (char)value : '.'));
            dump.Append($"{offset:x4}  {hex,-47}  {characters}\n");
        }

        return data.Length > MaxDumpBytes ? Invariant($"{dump}… and {data.Length - MaxDumpBytes} more bytes") : dump.ToString();
    }

    /// <summary>Encodes new text in this value's format.</summary>
    public ReadOnlyMemory<byte> Encode(string text)
    {
        byte[] bytes = Marked is null ? Encoding.UTF8.GetBytes(text) : [.. Marked.Preamble, .. Marked.GetBytes(text)];
        return IsCompressed ? ZnodeData.Gzip(bytes) : bytes;
    }

    private static string? Decode(ReadOnlySpan<byte> bytes, Encoding? marked)
    {
        if (marked is null)
            return Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : null;

        try
        {
            return marked.GetString(bytes[marked.Preamble.Length..]);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    /// <returns>Null if the data is damaged, or too large for a browser to edit.</returns>
    private static byte[]? Decompress(ReadOnlyMemory<byte> data)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(MaxDecompressedBytes);
        try
        {
            using var stream = new GZipStream(new MemoryStream(data.ToArray()), CompressionMode.Decompress);
            int length = stream.ReadAtLeast(buffer, MaxDecompressedBytes, throwOnEndOfStream: false);

            // GZipStream does not report truncated input, so check the decompressed length against the gzip trailer's last four bytes.
            bool isWhole = data.Length > sizeof(int) && BinaryPrimitives.ReadInt32LittleEndian(data.Span[^sizeof(int)..]) == length;
            return isWhole && length < MaxDecompressedBytes ? buffer[..length] : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
