using System.Buffers;

namespace Coordination.Server.Admin;

/// <summary>
/// Formats compact JSON as Jackson, Apache's JSON library, does: one field per line, a space on both sides of the colon, and arrays inline.
/// Probes search replies line by line for text such as <c>"error" : null</c>, and <c>Utf8JsonWriter</c> cannot produce that layout.
/// </summary>
internal sealed class JacksonLayout
{
    private readonly ArrayBufferWriter<byte> _output = new();
    private readonly Stack<byte> _open = new();
    private int _depth;
    private byte _previous;
    private bool _isInString;
    private bool _isEscaped;

    /// <summary>Formats the next chunk of a JSON document. The result is valid until the next call.</summary>
    public ReadOnlyMemory<byte> Indent(ReadOnlySpan<byte> compact)
    {
        _output.ResetWrittenCount();
        foreach (byte next in compact)
        {
            if (_isInString)
                (_isInString, _isEscaped) = (_isEscaped || next != '"', !_isEscaped && next == '\\');
            else
                SpaceBefore(next);
            _output.Write([next]);
        }

        return _output.WrittenMemory;
    }

    private void SpaceBefore(byte next)
    {
        if (next == '}')
            _depth--;
        bool startsLine = next == '}' ? _previous != '{' : _previous == '{' || (_previous == ',' && _open.Peek() == '{');
        if (startsLine)
        {
            _output.Write("\n"u8);
            for (int i = 0; i < _depth; i++)
                _output.Write("  "u8);
        }
        else if ((char)next is ':' or ']' or '}' || (char)_previous is ':' or '[' or ',')
        {
            _output.Write(" "u8);
        }

        if ((char)next is '{' or '[')
            _open.Push(next);
        else if ((char)next is '}' or ']')
            _open.Pop();
        if (next == '{')
            _depth++;
        (_previous, _isInString) = (next, next == '"');
    }
}
