namespace Coordination.Architecture.Tests;

/// <summary>One line of an <see cref="ApiListing"/>. <c>Member</c> is null in the line of a type.</summary>
internal sealed record ApiEntry(string Line, string Type, string? Member, string[] Facts)
{
    public string Name => Member is null ? Type : $"{Type}: {Member}";

    /// <summary>Whether code uses this member without a name of its own, as with a constructor, an indexer or an operator.</summary>
    public bool IsUnnamed => MemberName is ".ctor" or "this[]" or "Invoke" or ['o', 'p', '_', ..];

    /// <summary>The name by which a text refers to this entry.</summary>
    public string ShortName => MemberName is null || IsUnnamed ? TypeName : MemberName;

    /// <summary>Code applies an attribute without the suffix of its class.</summary>
    private string TypeName => WithoutTypeParameters(Type.Split('.')[^1]) is var name && name.EndsWith("Attribute", StringComparison.Ordinal)
        ? name[..^"Attribute".Length]
        : name;

    private string? MemberName => Member?.Split('(')[0].Split(' ', 2) switch
    {
        null => null,
        ["static", var name] => WithoutTypeParameters(name),
        var words => WithoutTypeParameters(words[0]),
    };

    public static IEnumerable<ApiEntry> Parse(IEnumerable<string> lines)
    {
        string type = "";
        foreach (string line in lines)
        {
            string[] fields = line.Split(ApiListing.Separator);
            bool isMember = line.StartsWith(' ');
            if (!isMember)
                type = fields[0];
            yield return new(line, type, isMember ? fields[0].TrimStart() : null, fields[1..]);
        }
    }

    /// <summary>A name that starts with the bracket, such as a record's clone method, is the compiler's.</summary>
    public static string WithoutTypeParameters(string name) => name.IndexOf('<', StringComparison.Ordinal) is > 0 and int end ? name[..end] : name;
}
