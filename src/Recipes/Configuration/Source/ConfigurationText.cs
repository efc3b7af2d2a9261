using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Coordination.Client;
using Microsoft.Extensions.Configuration.Json;

namespace Coordination.Recipes;

/// <summary>Decodes znode data the way .NET decodes configuration files. Data in gzip format is decompressed first.</summary>
internal static class ConfigurationText
{
    /// <summary>Decodes text: UTF-8, unless a byte-order mark specifies another encoding.</summary>
    /// <param name="isDamaged">Whether bytes that are not UTF-8 were replaced.</param>
    /// <returns>The text without the byte-order mark.</returns>
    /// <exception cref="InvalidDataException">The compressed data is corrupt.</exception>
    public static string Read(Znode znode, out bool isDamaged)
    {
        ReadOnlyMemory<byte> data;
        try
        {
            data = ZnodeData.Gunzip(znode.Data);
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException(OneLine($"Cannot decompress the data of {znode.Path}: {e.Message}"), e);
        }

        using var reader = new StreamReader(new MemoryStream(data.ToArray()), Encoding.UTF8, detectEncodingFromByteOrderMarks: true, 128);
        string text = reader.ReadToEnd();
        isDamaged = reader.CurrentEncoding is UTF8Encoding && !Utf8.IsValid(data.Span);
        return text;
    }

    /// <summary>Flattens a document with the parser of .NET's JSON file provider.</summary>
    /// <exception cref="InvalidDataException">The text is not a JSON object, or it has a duplicate key.</exception>
    [SuppressMessage("Design", "MA0054:Embed the caught exception as innerException", Justification = "Its message can contain secrets.")]
    public static IDictionary<string, string?> Flatten(Znode znode, string text)
    {
        try
        {
            return new Parser().Parse(text);
        }
        catch (JsonException e) when (e.Message.StartsWith("The maximum configured depth", StringComparison.Ordinal))
        {
            throw new InvalidDataException(OneLine($"The JSON in {znode.Path} is nested more than 64 levels deep."));
        }
        catch (JsonException e)
        {
            // The parser's message can quote the rest of the document, including secrets.
            throw new InvalidDataException(OneLine($"The data of {znode.Path} is not valid JSON: " + (string.IsNullOrWhiteSpace(text)
                ? "it is empty. To remove all values, write {}."
                : Invariant($"syntax error at line {e.LineNumber + 1}, byte {e.BytePositionInLine + 1}."))));
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException)
        {
            // InvalidOperationException: an escaped half of a surrogate pair parses, but cannot be converted to a string.
            throw new InvalidDataException(OneLine($"The data of {znode.Path} is not valid JSON configuration: {e.Message}"), e);
        }
    }

    private sealed class Parser() : JsonStreamConfigurationProvider(new JsonStreamConfigurationSource())
    {
        public IDictionary<string, string?> Parse(string text)
        {
            Load(new MemoryStream(Encoding.UTF8.GetBytes(text)));
            return Data;
        }
    }
}
