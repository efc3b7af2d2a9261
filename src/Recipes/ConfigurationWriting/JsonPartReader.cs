using System.Buffers;
using System.Globalization;
using System.Text.Json;

namespace Coordination.Recipes;

/// <summary>Splits a document into parts. The configuration provider has already accepted the text, so it is not validated again.</summary>
internal sealed class JsonPartReader(string text)
{
    private static readonly SearchValues<char> LiteralEnds = SearchValues.Create(",]}/ \t\r\n");

    private int _at;

    public (string Before, JsonPart Root, string After) Read()
    {
        string before = ReadTrivia();
        var root = new JsonPart("");
        ReadMembers(root);
        return (before, root, text[_at..]);
    }

    private void ReadValue(JsonPart part)
    {
        int start = _at;
        if (text[_at] is '{' or '[')
            ReadMembers(part);
        else if (text[_at] == '"')
            SkipString();
        else
            _at += text.AsSpan(_at).IndexOfAny(LiteralEnds);

        if (part.Members.Count == 0)
            part.Literal = text[start.._at];
    }

    private void ReadMembers(JsonPart part)
    {
        part.PrefersArray = text[_at++] == '[';
        string gap = ReadTrivia();
        while (text[_at] is not ('}' or ']'))
        {
            JsonPart member = part.PrefersArray ? new(part.Members.Count.ToString(CultureInfo.InvariantCulture)) { Lead = gap } : ReadName(gap);
            part.Members.Add(member);
            ReadValue(member);
            gap = ReadTrivia();
            if (text[_at] == ',')
            {
                _at++;
                gap += ReadTrivia();
            }

            // A comment on the same line belongs to this member, unless it continues on the next line.
            int end = Math.Max(0, gap.AsSpan().IndexOfAny('\r', '\n'));
            if (gap.AsSpan(0, end).LastIndexOf("/*") <= gap.AsSpan(0, end).LastIndexOf("*/"))
                (member.After, gap) = (gap[..end], gap[end..]);
        }

        _at++;
        part.Closing = part.Members.Count == 0 && string.IsNullOrWhiteSpace(gap) ? null : gap;
    }

    private JsonPart ReadName(string lead)
    {
        int start = _at;
        SkipString();
        using var name = JsonDocument.Parse(text.AsMemory(start.._at));
        var member = new JsonPart(name.RootElement.GetString()!) { Lead = lead };
        ReadTrivia();
        _at++;
        ReadTrivia();
        member.Head = text[start.._at];
        return member;
    }

    private void SkipString()
    {
        _at++;
        while (text[_at] != '"')
            _at += text[_at] == '\\' ? 2 : 1;
        _at++;
    }

    private string ReadTrivia()
    {
        int start = _at;
        while (char.IsWhiteSpace(text[_at]) || text[_at] == '/')
        {
            _at = text.AsSpan(_at) switch
            {
                ['/', '/', ..] and var rest => _at + rest.IndexOfAny('\r', '\n'),
                ['/', ..] => text.IndexOf("*/", _at + 2, StringComparison.Ordinal) + 2,
                _ => _at + 1,
            };
        }

        return text[start.._at];
    }
}
