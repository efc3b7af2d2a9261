using System.Text.Json;
using System.Text.Json.Serialization;

namespace Coordination.Cli;

/// <summary>Reads and writes a <see cref="ConnectionContext"/> as a JSON file, which <c>--context PATH</c> can name.</summary>
internal static class ContextFile
{
    /// <summary>Reads a context and makes its file paths absolute.</summary>
    public static async Task<ConnectionContext> ReadAsync(Terminal terminal, string path, CancellationToken cancellationToken)
    {
        ConnectionContext context = await ReadAsWrittenAsync(terminal, path, cancellationToken);
        string directory = Path.GetDirectoryName(terminal.ResolveFile(path))!;
        return context.WithFiles(file => terminal.ResolveFile(file.StartsWith('~') ? file : Path.Combine(directory, file)));
    }

    /// <summary>Reads a context and leaves its file paths relative.</summary>
    public static async Task<ConnectionContext> ReadAsWrittenAsync(Terminal terminal, string path, CancellationToken cancellationToken)
    {
        string text = InputFile.DecodeUnchecked(await InputFile.ReadAsync(terminal, path, 1 << 20, cancellationToken));
        using JsonDocument document = InputFile.ParseJson(text, path);
        if (document.RootElement.ValueKind != JsonValueKind.Object)
            throw CliException.Usage($"{path} is not a context file. It must contain a JSON object.");
        try
        {
            return document.Deserialize(ContextJson.Default.ConnectionContext)!;
        }
        catch (JsonException e)
        {
            throw CliException.Usage(
                $"{path} is not a valid context file: the setting '{e.Path?.TrimStart('$', '.')}' is unknown or has the wrong type.", e);
        }
    }

    public static string Format(ConnectionContext context) =>
        JsonText.Format(JsonSerializer.SerializeToElement(context, ContextJson.Default.ConnectionContext), isIndented: true) + "\n";

    /// <summary>Writes or replaces a context file that only its owner can read.</summary>
    public static void Write(string path, ConnectionContext context) => PrivateFile.Write(path, Format(context));
}

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    ReadCommentHandling = JsonCommentHandling.Skip,
    AllowTrailingCommas = true)]
[JsonSerializable(typeof(ConnectionContext))]
internal sealed partial class ContextJson : JsonSerializerContext;
