namespace Coordination.Fuzz.Tests.Wire;

internal enum TokenKind
{
    Int,

    Long,

    Bool,

    /// <summary>A length-prefixed string.</summary>
    Text,

    /// <summary>A length-prefixed buffer.</summary>
    Bytes,

    /// <summary>The four-byte element count of a vector.</summary>
    Count,

    /// <summary>Uninterpreted bytes.</summary>
    Raw,
}

/// <summary>The position of one encoded field within a frame, including the field's length prefix.</summary>
internal readonly record struct Token(TokenKind Kind, int Start, int Length);

/// <summary>The result of validating bytes against the schema.</summary>
internal enum Verdict
{
    /// <summary>Not a valid record. The codec must reject it.</summary>
    Malformed,

    /// <summary>A valid record that the codec would encode with different bytes.</summary>
    Loose,

    /// <summary>A canonical record, which must re-encode to the same bytes.</summary>
    Canonical,
}
