using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Coordination.Cli;

/// <summary>Reads the files that users name, in the encodings that editors and shells save.</summary>
internal static class InputFile
{
    public const int DefaultLimit = 512 * 1024 * 1024;

    private const int SmallLimit = 16 * 1024 * 1024;
    private const int MaxJsonDepth = 64;

    /// <summary>The memory needed per byte of input, because the bytes, text, parsed JSON and result are all in memory at once.</summary>
    private const int MemoryPerByte = 12;

    private static readonly JsonDocumentOptions Lenient =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = MaxJsonDepth };

    private static int MemoryLimit => (int)Math.Min(DefaultLimit, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / MemoryPerByte);

    public static string NameOf(string file) => file == "-" ? "Standard input" : file;

    /// <summary>Reads a file, or standard input for <c>-</c>, and refuses more than <paramref name="limit"/> bytes.</summary>
    public static async Task<byte[]> ReadAsync(Terminal terminal, string file, int limit, CancellationToken cancellationToken)
    {
        limit = Math.Min(limit, MemoryLimit);
        if (file == "-")
            return await ReadAsync(terminal.Input, NameOf(file), limit, cancellationToken);

        string path = terminal.ResolveFile(file);
        try
        {
            await using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            if (stream.CanSeek && stream.Length > limit)
                throw TooLarge(file, limit);
            return await ReadAsync(stream, file, limit, cancellationToken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Usage(
                Directory.Exists(path) ? $"{path} is a directory, not a file."
                : e is FileNotFoundException or DirectoryNotFoundException ? $"The file {path} does not exist."
                : $"Cannot read {path}: {e.Message}",
                e);
        }
    }

    /// <summary>Reads a certificate or one of the tool's own files, and refuses more than 16 MiB.</summary>
    public static byte[] ReadSmall(string path)
    {
        using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

        // A device file reports a length of zero even if it has data, so treat zero as an unknown length.
        long expected = stream.CanSeek && stream.Length > 0 ? Math.Min(stream.Length, SmallLimit) : SmallLimit;
        byte[] bytes = GC.AllocateUninitializedArray<byte>((int)expected + 1);
        int count = stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        return count <= SmallLimit ? bytes[..count] : throw TooLarge(path, SmallLimit);
    }

    /// <summary>Decodes UTF-8, UTF-16 or UTF-32, with or without a byte-order mark, and anything else as Windows-1252.</summary>
    public static string Decode(ReadOnlySpan<byte> bytes, string name)
    {
        Encoding encoding = bytes switch
        {
            [0xff, 0xfe, 0, 0, ..] or [not 0, 0, 0, 0, ..] => new UTF32Encoding(bigEndian: false, false, throwOnInvalidCharacters: true),
            [0, 0, 0xfe, 0xff, ..] or [0, 0, 0, not 0, ..] => new UTF32Encoding(bigEndian: true, false, throwOnInvalidCharacters: true),
            [0xff, 0xfe, ..] or [not 0, 0, ..] => new UnicodeEncoding(bigEndian: false, false, throwOnInvalidBytes: true),
            [0xfe, 0xff, ..] or [0, not 0, ..] => new UnicodeEncoding(bigEndian: true, false, throwOnInvalidBytes: true),
            _ when bytes is [0xef, 0xbb, 0xbf, ..] || Utf8.IsValid(bytes) => new UTF8Encoding(false, throwOnInvalidBytes: true),
            _ => CodePagesEncodingProvider.Instance.GetEncoding(1252)!,
        };
        try
        {
            string text = encoding.GetString(bytes).TrimStart('\ufeff');
            return text.Contains('\0') ? throw CliException.Usage($"{name} is not a text file: it contains zero bytes.") : text;
        }
        catch (DecoderFallbackException e)
        {
            throw CliException.Usage($"{name} is not valid {encoding.WebName} text. It may be truncated or binary. Save it as UTF-8.", e);
        }
    }

    /// <summary>Parses JSON that may have comments and trailing commas. An error names the line, and never quotes the content.</summary>
    public static JsonDocument ParseJson(string text, string name)
    {
        try
        {
            return string.IsNullOrWhiteSpace(text) ? throw CliException.Usage($"{name} is empty.") : JsonDocument.Parse(text, Lenient);
        }
        catch (JsonException e)
        {
            string problem = IsTooDeep(text) ? $"is nested deeper than the limit of {MaxJsonDepth} levels" : "is not valid JSON";
            throw CliException.Usage(Invariant($"{name} {problem}: see line {e.LineNumber + 1}, column {e.BytePositionInLine + 1}."), e);
        }
        catch (OutOfMemoryException e)
        {
            throw CliException.Usage($"{name} has more JSON values than fit into memory.", e);
        }
    }

    // Checks the depth separately, because the parser throws the same exception for too much nesting as for a syntax error.
    private static bool IsTooDeep(string text)
    {
        var options = new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = MaxJsonDepth + 1 };
        var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(text), options);
        try
        {
            while (reader.Read())
            {
                if (reader is { CurrentDepth: MaxJsonDepth, TokenType: JsonTokenType.StartObject or JsonTokenType.StartArray })
                    return true;
            }

            return false;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static async Task<byte[]> ReadAsync(Stream stream, string name, int limit, CancellationToken cancellationToken)
    {
        using var content = new MemoryStream();
        byte[] buffer = new byte[64 * 1024];

        // WaitAsync is needed because reads from standard input ignore the cancellation token.
        while (await stream.ReadAsync(buffer, cancellationToken).AsTask().WaitAsync(cancellationToken) is > 0 and var count)
        {
            if (content.Length + count > limit)
                throw TooLarge(name, limit);
            content.Write(buffer, 0, count);
        }

        return content.ToArray();
    }

    private static CliException TooLarge(string name, int limit) =>
        CliException.Usage(Invariant($"{name} is larger than the limit of {limit:N0} bytes.")
            + (limit < DefaultLimit && limit == MemoryLimit ? " The limit is that low because this process has little memory." : ""));
}
