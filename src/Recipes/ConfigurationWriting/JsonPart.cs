namespace Coordination.Recipes;

/// <summary>A value in a JSON document, with the white space and comments around it.</summary>
internal sealed class JsonPart(string name)
{
    /// <summary>The property name or array index.</summary>
    public string Name => name;

    /// <summary>The text before the name, or null for a new part.</summary>
    public string? Lead { get; init; }

    /// <summary>The name and the colon as they were written, or null for an array element or a new part.</summary>
    public string? Head { get; set; }

    /// <summary>
    /// The JSON text of a leaf value (a scalar, or an empty array or object), which forms one configuration key; otherwise null.
    /// </summary>
    public string? Literal { get; set; }

    /// <summary>The rest of the line after the value and its comma.</summary>
    public string After { get; set; } = "";

    /// <summary>Whether to write this part as a JSON array if its members are numbered from zero.</summary>
    public bool PrefersArray { get; set; }

    public List<JsonPart> Members { get; } = [];

    /// <summary>The text before the closing bracket, or null if there were no members.</summary>
    public string? Closing { get; set; }

    /// <summary>
    /// Whether the part contains a key. A section without keys is not written, because an empty object would be read as a key with a null
    /// value.
    /// </summary>
    public bool HasKeys => Literal is not null || Members.Exists(static member => member.HasKeys);
}
