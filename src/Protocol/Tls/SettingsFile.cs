using System.Globalization;
using System.Text;

namespace Coordination.Protocol;

/// <summary>Reads a small file that a setting names, such as a certificate or a key.</summary>
internal static class SettingsFile
{
    /// <exception cref="IOException">The file cannot be read, or exceeds the limit.</exception>
    public static byte[] Read(string path, int limitInMiB = 16)
    {
        // Share the file fully, so that polling does not make the program that replaces it fail.
        using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);

        // A pipe or a device does not report its length.
        using MemoryStream content = new();
        Span<byte> buffer = stackalloc byte[4096];
        for (int count; (count = file.Read(buffer)) > 0;)
        {
            if (content.Length + count > limitInMiB << 20)
                throw new IOException(OneLine(
                    string.Create(CultureInfo.InvariantCulture, $"{path} is larger than the limit of {limitInMiB} MiB.")));
            content.Write(buffer[..count]);
        }

        return content.ToArray();
    }

    public static string ReadText(string path) => Decode(Read(path));

    /// <summary>Whether decoded text had bytes that are not UTF-8, or the zero bytes of binary data or of UTF-16 without its mark.</summary>
    public static bool IsUnreadable(ReadOnlySpan<char> text) => text.ContainsAny('\ufffd', '\0');

    /// <summary>
    /// Decodes UTF-8, or the encoding that a byte order mark names, and normalizes the line breaks. A comment may be in any code page, so
    /// the caller checks its values with <see cref="IsUnreadable"/>.
    /// </summary>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        using StreamReader reader = new(new MemoryStream(bytes.ToArray()), Encoding.UTF8, detectEncodingFromByteOrderMarks: true);
        return reader.ReadToEnd().TrimStart('\ufeff').TrimEnd('\u001a')
            .Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
    }
}
