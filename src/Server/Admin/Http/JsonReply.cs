using System.Buffers;
using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Field = (string Name, object? Value);

namespace Coordination.Server.Admin;

/// <summary>
/// The JSON reply to a command. A sequence of fields is an object, and any other sequence is an array. Sequences are enumerated one slice
/// at a time, so a command can list a million watches on the event loop without blocking it or holding the list in memory.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The writer holds only managed memory.")]
internal sealed class JsonReply
{
    private const int SliceBytes = 32 << 10;

    private readonly ArrayBufferWriter<byte> _compact = new();
    private readonly JacksonLayout _layout = new();
    private readonly Stack<IEnumerator> _open = new();
    private readonly Utf8JsonWriter _writer;

    /// <param name="command">The primary name of the command.</param>
    /// <param name="fields">The result. If it has no field named <c>error</c>, the reply gets <c>"error" : null</c>.</param>
    public JsonReply(string command, IEnumerable<Field> fields)
    {
        // Like Apache, the writer escapes only the characters that JSON requires.
        _writer = new Utf8JsonWriter(_compact, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        Begin(WithOutcome(command, fields));
    }

    public bool IsComplete => _open.Count == 0;

    /// <summary>Sends a reply whose fields do not need the event loop.</summary>
    public static async Task SendAsync(HttpContext context, int status, string command, params IEnumerable<Field> fields)
    {
        context.Response.StatusCode = status;
        JsonReply reply = new(command, fields);
        while (!reply.IsComplete)
            await reply.WriteSlice().SendSliceAsync(context);
    }

    public static Task SendErrorAsync(HttpContext context, int status, string command, string error) =>
        SendAsync(context, status, command, ("command", command), ("error", error));

    /// <summary>Enumerates and encodes the next slice.</summary>
    public JsonReply WriteSlice()
    {
        while (_compact.WrittenCount + _writer.BytesPending < SliceBytes && _open.TryPeek(out IEnumerator? items))
        {
            if (!items.MoveNext())
            {
                if (_open.Pop() is IEnumerator<Field>)
                    _writer.WriteEndObject();
                else
                    _writer.WriteEndArray();
            }
            else if (items is IEnumerator<Field> fields)
            {
                _writer.WritePropertyName(fields.Current.Name);
                Begin(fields.Current.Value);
            }
            else
            {
                Begin(items.Current);
            }
        }

        _writer.Flush();
        return this;
    }

    /// <summary>Sends the slice that <see cref="WriteSlice"/> encoded. Waits for a slow reader, so that slices do not pile up.</summary>
    public async Task SendSliceAsync(HttpContext context)
    {
        ReadOnlyMemory<byte> text = _layout.Indent(_compact.WrittenSpan);
        _compact.ResetWrittenCount();
        if (!context.Response.HasStarted)
            (context.Response.ContentType, context.Response.ContentLength) = ("application/json", IsComplete ? text.Length : null);
        await context.Response.Body.WriteAsync(text, context.RequestAborted);
    }

    private static IEnumerable<Field> WithOutcome(string command, IEnumerable<Field> fields)
    {
        List<Field> missing = [("command", command), ("error", null)];
        foreach (Field field in fields)
        {
            missing.RemoveAll(other => other.Name == field.Name);
            yield return field;
        }

        foreach (Field field in missing)
            yield return field;
    }

    private void Begin(object? value)
    {
        switch (value)
        {
            case null or string:
                _writer.WriteStringValue((string?)value);
                break;
            case bool flag:
                _writer.WriteBooleanValue(flag);
                break;
            case int or uint or long:
                _writer.WriteNumberValue(Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
            case double fraction:
                _writer.WriteRawValue(MntrCommand.Format(fraction));
                break;
            case IEnumerable<Field> fields:
                _writer.WriteStartObject();
                _open.Push(fields.GetEnumerator());
                break;
            default:
                _writer.WriteStartArray();
                _open.Push(((IEnumerable)value).GetEnumerator());
                break;
        }
    }
}
