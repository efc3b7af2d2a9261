using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.Extensions.Configuration;

namespace Coordination.Recipes;

/// <summary>Changes keys in a JSON document. It keeps the comments, the formatting and the types of the other values.</summary>
internal sealed class JsonEditor
{
    private readonly Dictionary<string, JsonPart> _parts = new(StringComparer.OrdinalIgnoreCase);
    private readonly StringBuilder _text = new();
    private readonly JsonPart _root;
    private readonly string _newLine;

    private JsonEditor(JsonPart root, string newLine)
    {
        (_root, _newLine) = (root, newLine);
        Index(root, prefix: "");
    }

    /// <summary>Applies changes to a valid document. They must be sorted by key, so that new array elements arrive in order.</summary>
    /// <param name="lists">The whole lists after the change. Only they are written as arrays, because an array is read as one.</param>
    public static string Apply(string document, IEnumerable<ConfigurationKeyChange> changes, HashSet<string> lists)
    {
        (string before, JsonPart root, string after) = new JsonPartReader(document).Read();
        var editor = new JsonEditor(root, document.Contains("\r\n", StringComparison.Ordinal) ? "\r\n" : "\n");
        foreach (ConfigurationKeyChange change in changes)
        {
            JsonPart part = editor.Find(change.Key);
            part.Literal = change.Change == ConfigurationChangeKind.Removed ? null : LiteralOf(change.NewValue, part.Literal is ['"', ..]);
        }

        editor.MarkLists(lists);
        editor.WriteMembers(root, indent: "");
        return $"{before}{editor._text}{after}";
    }

    public static string Quote(string? text) =>
        text is null ? "null" : $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";

    /// <summary>
    /// Formats a value as JSON. A number or Boolean is written without quotes unless the old value was a string. Only <c>True</c> and
    /// <c>False</c> count as Booleans, because that is how .NET's JSON provider reads <c>true</c> and <c>false</c> back.
    /// </summary>
    private static string LiteralOf(string? value, bool wasString) => value switch
    {
        "True" or "False" when !wasString => value.ToLowerInvariant(),
        not null when !wasString && decimal.TryParse(value, CultureInfo.InvariantCulture, out decimal number)
            && number.ToString(CultureInfo.InvariantCulture) == value => value,
        _ => Quote(value),
    };

    /// <summary>
    /// Lists the members to write for a section. JSON cannot give one name both a value and children, so such children are written beside
    /// the value with names such as <c>a:b</c>.
    /// </summary>
    private static IEnumerable<(string Name, JsonPart Part)> MembersOf(JsonPart section, string prefix) => section.Members
        .Where(static member => member.HasKeys)
        .SelectMany(member => (member.Literal is null ? [] : MembersOf(member, prefix + member.Name + KeySections.Delimiter))
            .Prepend((prefix + member.Name, member)));

    private static bool IsArray(JsonPart part) => part.PrefersArray && (part.Literal is ['[', ..] || (part.Literal is null
        && MembersOf(part, prefix: "").Index().All(static member => member.Item.Name == member.Index.ToString(CultureInfo.InvariantCulture))));

    /// <summary>Keeps a mark only for a whole list that cannot be an array, for example because an index is missing.</summary>
    private void MarkLists(HashSet<string> lists)
    {
        foreach ((string key, JsonPart part) in _parts)
        {
            part.PrefersArray = lists.Contains(key);
            if (part.PrefersArray)
                part.Members.Sort(static (x, y) => ConfigurationKeyComparer.Instance.Compare(x.Name, y.Name));
            part.Literal = part.Literal switch
            {
                "\"\"" when part.PrefersArray => "[]",
                ['[', ..] when !part.PrefersArray => "\"\"",
                "null" when ConfigurationValues.ListMarkedBy(key, value: null) is not null => null,
                _ => part.Literal,
            };
        }

        foreach (string list in lists.Where(list => !(_parts.GetValueOrDefault(list) is { HasKeys: true } part && IsArray(part))))
            Find(ConfigurationValues.ListMark + list).Literal = "null";
    }

    private void Index(JsonPart section, string prefix)
    {
        foreach (JsonPart member in section.Members)
        {
            string key = prefix + member.Name;
            if (member.Literal is not null || !_parts.ContainsKey(key))
                _parts[key] = member;
            Index(member, key + KeySections.Delimiter);
        }
    }

    private JsonPart Find(string key)
    {
        if (!_parts.TryGetValue(key, out JsonPart? part))
        {
            int last = key.LastIndexOf(KeySections.Delimiter);
            _parts[key] = part = new(key[(last + 1)..]);
            (last < 0 ? _root : Find(key[..last])).Members.Add(part);
        }

        return part;
    }

    private void WriteMembers(JsonPart section, string indent)
    {
        (string Name, JsonPart Part)[] members = [.. MembersOf(section, prefix: "")];
        bool isArray = IsArray(section);
        string? firstLead = section.Members.Find(static member => member.Lead?.Contains('\n') == true)?.Lead;
        string inner = firstLead is null ? indent + "  " : string.Concat(firstLead[(firstLead.LastIndexOf('\n') + 1)..].TakeWhile(char.IsWhiteSpace));
        bool isOneLine = firstLead is null && section.Closing is not null;

        _text.Append(isArray ? '[' : '{');
        string after = "";
        foreach ((int index, (string name, JsonPart part)) in members.Index())
        {
            AppendGap(after, part.Lead ?? (isOneLine ? " " : _newLine + inner));
            if (!isArray)
                _text.Append(name == part.Name && part.Head is not null ? part.Head : Quote(name) + ": ");
            if (part.Literal is null)
                WriteMembers(part, inner);
            else
                _text.Append(part.Literal);
            _text.Append(index < members.Length - 1 ? "," : "");
            after = part.After;
        }

        AppendGap(after, section.Closing ?? (members.Length == 0 ? "" : _newLine + indent));
        _text.Append(isArray ? ']' : '}');
    }

    /// <summary>
    /// Appends the text between two members. It adds a line break after a line comment, which would otherwise hide the next member.
    /// </summary>
    private void AppendGap(string after, string lead) =>
        _text.Append(after).Append(after.Contains("//", StringComparison.Ordinal) && lead is not ['\r' or '\n', ..] ? _newLine : "").Append(lead);
}
