using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Coordination.Protocol;

namespace Coordination.Server.Commands;

/// <summary>Writes lines of named values, as text or as JSON objects. Long znode data is truncated in text, but not in JSON.</summary>
internal sealed class DumpLine : IDisposable
{
    private const int MaxTextOfData = 64;
    private static readonly JsonWriterOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly StringBuilder _text = new();
    private readonly TextWriter _output;
    private readonly Utf8JsonWriter? _json;

    public DumpLine(TextWriter output, bool asJson)
    {
        _output = output;
        _json = asJson ? new Utf8JsonWriter(_buffer, Json) : null;
    }

    public DumpLine Begin(string kind)
    {
        _text.Clear().Append(kind);
        if (_json is null)
            return this;

        _buffer.ResetWrittenCount();
        _json.Reset(_buffer);
        _json.WriteStartObject();
        _json.WriteString("kind", kind);
        return this;
    }

    public DumpLine Add(string name, string? value)
    {
        if (value is null)
            return this;
        _json?.WriteString(name, value);
        return AppendValue(name, Quoted(value));
    }

    public DumpLine Add(string name, long value)
    {
        _json?.WriteNumber(name, value);
        return AppendValue(name, value.ToString(CultureInfo.InvariantCulture));
    }

    public DumpLine AddHex(string name, long value)
    {
        string text = $"0x{value:x}";
        _json?.WriteString(name, text);
        return AppendValue(name, text);
    }

    /// <summary>Adds a time, given in milliseconds since 1970.</summary>
    public DumpLine AddTime(string name, long value)
    {
        _json?.WriteNumber(name, value);
        bool isDate = value is >= 0 and < 253402300800000;
        return AppendValue(name, isDate ? DateTimeOffset.FromUnixTimeMilliseconds(value).ToString(
            "yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture) : Invariant($"{value}"));
    }

    public DumpLine AddData(byte[]? data)
    {
        if (data is null)
            _json?.WriteNull("data");
        else
            _json?.WriteBase64String("data", data);
        if (_json is not null)
            return this;

        AppendValue("bytes", data is null ? "null" : $"{data.Length}");
        return data is { Length: > 0 } ? AppendValue("data", Shortened(data)) : this;
    }

    public DumpLine Add(string name, IReadOnlyList<Acl> entries)
    {
        _json?.WriteStartArray(name);
        foreach (Acl entry in entries)
            _json?.WriteStringValue($"{entry.Scheme}:{entry.Id}:{Letters(entry.Permissions)}");
        _json?.WriteEndArray();
        return AppendValue(name, string.Join(',', entries.Select(static entry => Quoted($"{entry.Scheme}:{entry.Id}:{Letters(entry.Permissions)}"))));
    }

    public DumpLine Add(string name, IReadOnlyList<string> values)
    {
        _json?.WriteStartArray(name);
        foreach (string value in values)
            _json?.WriteStringValue(value);
        _json?.WriteEndArray();
        return AppendValue(name, $"[{string.Join(' ', values.Select(Quoted))}]");
    }

    public void End()
    {
        if (_json is null)
        {
            _output.WriteLine(_text);
            return;
        }

        _json.WriteEndObject();
        _json.Flush();
        _output.WriteLine(Encoding.UTF8.GetString(_buffer.WrittenSpan));
    }

    /// <inheritdoc/>
    public void Dispose() => _json?.Dispose();

    private static string Letters(Permissions permissions) => string.Concat(
        "crwda".Zip((Permissions[])[Permissions.Create, Permissions.Read, Permissions.Write, Permissions.Delete, Permissions.Admin])
            .Where(pair => permissions.HasFlag(pair.Second)).Select(static pair => pair.First));

    private DumpLine AppendValue(string name, string value)
    {
        if (_json is null)
            _text.Append(' ').Append(name).Append(' ').Append(value);
        return this;
    }

    /// <summary>Quotes a string only if it could otherwise be mistaken for more than one value.</summary>
    private static string Quoted(string value)
    {
        bool isPlain = value.Length > 0 && !value.Any(static c => Diagnostics.LogText.IsInvisible(c) || char.IsWhiteSpace(c) || c is '"' or '\\');
        return isPlain ? value : $"\"{Escape(value)}\"";
    }

    private static string Shortened(byte[] data)
    {
        string text = Escape(Encoding.Latin1.GetString(data, 0, Math.Min(data.Length, MaxTextOfData)));
        return $"\"{text}\"{(data.Length > MaxTextOfData ? "..." : "")}";
    }

    private static string Escape(string value)
    {
        StringBuilder text = new();
        foreach (char c in value)
        {
            if (c is '"' or '\\')
                text.Append('\\').Append(c);
            else if (char.IsControl(c) || c > '~')
                text.Append(CultureInfo.InvariantCulture, $"\\u{(int)c:x4}");
            else
                text.Append(c);
        }

        return text.ToString();
    }
}
