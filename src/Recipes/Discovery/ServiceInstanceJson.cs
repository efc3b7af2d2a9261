using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Coordination.Recipes;

/// <summary>
/// Serializes service instances. The writer uses Curator's field order without white space, and the reader accepts anything that a Java
/// client may write. An unknown <c>serviceType</c> makes Curator's query for the whole service fail, so only the four known values are
/// written.
/// </summary>
internal static class ServiceInstanceJson
{
    private static readonly JsonWriterOptions Relaxed = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly string[] TypeNames = ["DYNAMIC", "STATIC", "PERMANENT", "DYNAMIC_SEQUENTIAL"];

    public static string NameOf(ServiceType type) => TypeNames[(int)type];

    public static byte[] Write(ServiceInstance instance) => Build(writer =>
    {
        writer.WriteStartObject();
        writer.WriteString("name"u8, instance.Name);
        writer.WriteString("id"u8, instance.Id);
        writer.WriteString("address"u8, instance.Address);
        WriteNumber(writer, "port"u8, instance.Port);
        WriteNumber(writer, "sslPort"u8, instance.SslPort);
        writer.WritePropertyName("payload"u8);
        writer.WriteRawValue(instance.Payload?.Json ?? "null");
        writer.WriteNumber("registrationTimeUTC"u8, instance.RegisteredAt.ToUnixTimeMilliseconds());
        writer.WriteString("serviceType"u8, NameOf(instance.ServiceType));
        WriteUriSpec(writer, instance.UriSpec);

        // Write "enabled" only if it is false. Curator omits the field by default ("compatible mode"), because old versions reject it.
        if (!instance.Enabled)
            writer.WriteBoolean("enabled"u8, false);
        WriteUris(writer, "endpoints"u8, instance.Endpoints);
        WriteUris(writer, "paths"u8, instance.Paths);
        if (instance.Targets is not null)
            writer.WriteString("targets"u8, instance.Targets);
        if (instance.Process is not null)
            writer.WriteString("process"u8, instance.Process);
        writer.WriteEndObject();
    });

    /// <summary>Parses an instance. Fields can be in any order. Unknown fields are ignored, and missing ones get defaults.</summary>
    /// <exception cref="JsonException">The data is not a valid instance.</exception>
    public static ServiceInstance Read(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        JsonElement root = document.RootElement;
        if (root.ValueKind != JsonValueKind.Object)
            throw new JsonException("The service entry is not a JSON object.");

        try
        {
            return DefaultUriSpec.RemoveFrom(new()
            {
                Name = Text(root, "name") ?? "",
                Id = Text(root, "id") ?? "",
                Address = Text(root, "address"),
                Port = Number(root, "port"),
                SslPort = Number(root, "sslPort"),
                Payload = root.TryGetProperty("payload", out JsonElement payload) ? ServicePayload.From(payload) : null,
                RegisteredAt = DateTimeOffset.FromUnixTimeMilliseconds(Present(root, "registrationTimeUTC") is { } time ? time.GetInt64() : 0),
                ServiceType = Type(Text(root, "serviceType")),
                UriSpec = Present(root, "uriSpec") is { } spec ? ReadUriSpec(spec) : null,
                Enabled = Present(root, "enabled") is not { ValueKind: JsonValueKind.False },
                Endpoints = Present(root, "endpoints") is { ValueKind: JsonValueKind.Object } named ? ReadEndpoints(named) : NamedEndpoints.None,
                Paths = Present(root, "paths") is { ValueKind: JsonValueKind.Object } paths ? ReadPaths(paths) : NamedEndpoints.None,
                Targets = Present(root, "targets") is { ValueKind: JsonValueKind.String } targets ? targets.GetString() : null,
                Process = Present(root, "process") is { ValueKind: JsonValueKind.String } process ? process.GetString() : null,
            });
        }
        catch (Exception e) when (e is InvalidOperationException or FormatException or ArgumentException)
        {
            throw new JsonException(OneLine(e.Message), e);
        }
    }

    public static string Quote(string text) => Encoding.UTF8.GetString(Build(writer => writer.WriteStringValue(text)));

    /// <summary>Returns the JSON of an object with <c>@class</c> added as its first property, where Java clients expect it.</summary>
    public static string WithClass(JsonElement members, string className) => Encoding.UTF8.GetString(Build(writer =>
    {
        writer.WriteStartObject();
        writer.WriteString("@class"u8, className);
        foreach (JsonProperty member in members.EnumerateObject())
        {
            if (!member.NameEquals("@class"))
                member.WriteTo(writer);
        }

        writer.WriteEndObject();
    }));

    private static byte[] Build(Action<Utf8JsonWriter> write)
    {
        var buffer = new ArrayBufferWriter<byte>(256);
        using (var writer = new Utf8JsonWriter(buffer, Relaxed))
            write(writer);
        return buffer.WrittenSpan.ToArray();
    }

    private static void WriteNumber(Utf8JsonWriter writer, ReadOnlySpan<byte> name, int? value)
    {
        if (value is { } number)
            writer.WriteNumber(name, number);
        else
            writer.WriteNull(name);
    }

    private static void WriteUriSpec(Utf8JsonWriter writer, UriSpec? spec)
    {
        if (spec is null)
        {
            writer.WriteNull("uriSpec"u8);
            return;
        }

        writer.WriteStartObject("uriSpec"u8);
        writer.WriteStartArray("parts"u8);
        foreach (UriPart part in spec.Parts)
        {
            writer.WriteStartObject();
            writer.WriteString("value"u8, part.Value);
            writer.WriteBoolean("variable"u8, part.Variable);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
        writer.WriteEndObject();
    }

    // The fields endpoints and paths are extensions of Curator's format. Curator ignores them.
    private static void WriteUris(Utf8JsonWriter writer, ReadOnlySpan<byte> field, IReadOnlyDictionary<string, Uri> uris)
    {
        if (uris.Count == 0)
            return;

        writer.WriteStartObject(field);
        foreach ((string name, Uri uri) in uris)
            writer.WriteString(name, uri.IsAbsoluteUri ? uri.AbsoluteUri : uri.OriginalString);
        writer.WriteEndObject();
    }

    // Skip invalid entries instead of rejecting the instance, because another writer may use this field name for something else.
    private static Dictionary<string, Uri> ReadEndpoints(JsonElement named)
    {
        Dictionary<string, Uri> endpoints = new(StringComparer.Ordinal);
        foreach (JsonProperty endpoint in named.EnumerateObject())
        {
            if (endpoint.Value.ValueKind == JsonValueKind.String && Uri.TryCreate(endpoint.Value.GetString(), UriKind.Absolute, out Uri? uri)
                && NamedEndpoints.HasHost(uri))
            {
                endpoints[endpoint.Name] = uri;
            }
        }

        return endpoints;
    }

    private static NamedEndpoints ReadPaths(JsonElement paths) => NamedEndpoints.FromPaths(paths.EnumerateObject()
        .Where(static path => path.Value.ValueKind == JsonValueKind.String).Select(static path => (path.Name, path.Value.GetString())));

    private static UriSpec ReadUriSpec(JsonElement spec) => new(Present(spec, "parts") is { } parts
        ? [.. parts.EnumerateArray().Select(static part => new UriPart(Text(part, "value") ?? "", Present(part, "variable") is { ValueKind: JsonValueKind.True }))]
        : []);

    private static ServiceType Type(string? text)
    {
        if (text is null)
            return ServiceType.Dynamic;
        int index = Array.IndexOf(TypeNames, text);
        return index >= 0 ? (ServiceType)index : throw new JsonException(OneLine($"The serviceType '{text}' is not supported."));
    }

    private static string? Text(JsonElement element, string name) => Present(element, name)?.GetString();

    private static int? Number(JsonElement element, string name) => Present(element, name)?.GetInt32();

    private static JsonElement? Present(JsonElement element, string name) =>
        element.TryGetProperty(name, out JsonElement value) && value.ValueKind != JsonValueKind.Null ? value : null;
}
