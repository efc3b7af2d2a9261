namespace Coordination.Fuzz.Tests.Wire;

/// <summary>The type of a token in a frame.</summary>
internal enum TokenKind
{
    /// <summary>Four bytes.</summary>
    Int,

    /// <summary>Eight bytes.</summary>
    Long,

    /// <summary>One byte.</summary>
    Bool,

    /// <summary>A length prefix and that many bytes of text.</summary>
    Text,

    /// <summary>A length prefix and that many bytes.</summary>
    Bytes,

    /// <summary>The four-byte element count of a vector.</summary>
    Count,

    /// <summary>Uninterpreted bytes.</summary>
    Raw,
}

/// <summary>One token of a frame, including its length prefix.</summary>
internal readonly record struct Token(TokenKind Kind, int Start, int Length);

/// <summary>The result of validating bytes against the schema.</summary>
internal enum Verdict
{
    /// <summary>Not a valid record. The codec must reject it.</summary>
    Malformed,

    /// <summary>A valid record in a non-canonical encoding.</summary>
    Loose,

    /// <summary>A canonical record, which must re-encode to the same bytes.</summary>
    Canonical,
}
