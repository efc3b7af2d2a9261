using System.Text;
using System.Text.Json;
using Coordination.Server;
using Coordination.Server.Configuration;

namespace Coordination.Cli;

/// <summary>Reads the files that users name. Text is UTF-8, unless a byte-order mark names another encoding.</summary>
internal static class InputFile
{
    public const int DefaultLimit = 512 * 1024 * 1024;

    private const int SmallLimit = 16 * 1024 * 1024;
    private const int MaxJsonDepth = 64;

    /// <summary>The memory needed per byte of input, because the bytes, text, parsed JSON and result are all in memory at once.</summary>
    private const int MemoryPerByte = 12;

    /// <summary>Stands for a byte that is not UTF-8. It is ASCII's substitute character, because a valid export can contain U+FFFD.</summary>
    private const char Substitute = '\u001a';

    private static readonly Encoding Utf8 =
        Encoding.GetEncoding("utf-8", EncoderFallback.ExceptionFallback, new DecoderReplacementFallback(Substitute.ToString()));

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

    /// <summary>Reads a <c>zoo.cfg</c> or a member list as the server does.</summary>
    public static string ReadServerSettings(string path)
    {
        try
        {
            return ServerConfiguration.ReadText(path, $"Cannot read {path}");
        }
        catch (ServerConfigurationException e)
        {
            throw CliException.Usage($"{e.Message.TrimEnd('.')}.", e);
        }
    }

    /// <summary>Opens text whose lines the caller checks with <see cref="IsUnreadable"/>. The stream stays open.</summary>
    public static StreamReader OpenText(Stream stream) => new(stream, Utf8, detectEncodingFromByteOrderMarks: true, leaveOpen: true);

    /// <summary>Whether text had bytes that are not UTF-8, or the zero bytes of binary data or of UTF-16 without its byte-order mark.</summary>
    public static bool IsUnreadable(ReadOnlySpan<char> text) => text.ContainsAny(Substitute, '\0');

    public static CliException Unreadable(string name, long line) =>
        CliException.Usage(Invariant($"{name} is not UTF-8 text: see line {line}. Save it as UTF-8."));

    /// <summary>Decodes text, and refuses it if any line is unreadable.</summary>
    public static string Decode(byte[] bytes, string name)
    {
        string text = DecodeUnchecked(bytes);
        return IsUnreadable(text) ? throw Unreadable(name, UnreadableLines(text).First()) : text;
    }

    /// <summary>Decodes text without checking it, for <see cref="ParseJson"/>.</summary>
    public static string DecodeUnchecked(byte[] bytes)
    {
        using StreamReader reader = OpenText(new MemoryStream(bytes));
        string text = reader.ReadToEnd().TrimStart('\ufeff');

        // The encodings that a byte order mark selects have the default replacement.
        return ReferenceEquals(reader.CurrentEncoding, Utf8) ? text : text.Replace('\ufffd', Substitute);
    }

    /// <summary>Shows each unreadable character as U+FFFD.</summary>
    public static string MarkUnreadable(string text) => text.Replace(Substitute, '\ufffd').Replace('\0', '\ufffd');

    /// <summary>Refuses an argument that was not UTF-8. The runtime has already replaced its invalid bytes with U+FFFD.</summary>
    public static void RequireReadableArgument(string? text, string alternative = "pass the value with --file")
    {
        if (text?.Contains('\ufffd') == true)
            throw CliException.Usage($"An argument is not UTF-8: it contains U+FFFD. Switch the terminal to UTF-8, or {alternative}.");
    }

    /// <summary>Parses JSON that may have comments and trailing commas. An error names the line, and never quotes the content.</summary>
    public static JsonDocument ParseJson(string text, string name)
    {
        try
        {
            return string.IsNullOrWhiteSpace(text) ? throw CliException.Usage($"{name} is empty.") : JsonDocument.Parse(text, Lenient);
        }
        catch (JsonException e) when (e.LineNumber + 1 is { } line && UnreadableLines(text).Contains(line))
        {
            // JSON allows control characters only in comments, so those can be in any code page.
            throw Unreadable(name, line);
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

    private static IEnumerable<long> UnreadableLines(string text)
    {
        long line = 1;
        foreach (char next in text)
        {
            if (next == '\n')
                line++;
            else if (IsUnreadable([next]))
                yield return line;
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
