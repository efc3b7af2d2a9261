namespace Coordination.Protocol;

/// <summary>Specifies why data could not be decoded as jute.</summary>
internal enum JuteError
{
    /// <summary>The data ends in the middle of a value.</summary>
    Truncated,

    /// <summary>A length is negative and is not the null marker, -1.</summary>
    NegativeLength,

    /// <summary>A length exceeds the configured limit.</summary>
    Oversized,

    /// <summary>A value is not allowed in the record, such as an unknown operation in a multi.</summary>
    InvalidValue,

    /// <summary>A required string is null, such as the path of most requests.</summary>
    NullText,
}

/// <summary>
/// The exception that is thrown when data is not a valid jute record. The reader allocates no memory for an invalid length.
/// </summary>
/// <param name="error">The kind of error.</param>
/// <param name="offset">The offset of the invalid value in the reader's input.</param>
/// <param name="message">The message that describes the error.</param>
internal sealed class JuteFormatException(JuteError error, int offset, string message) : FormatException(OneLine(message))
{
    /// <summary>Gets the kind of error.</summary>
    public JuteError Error { get; } = error;

    /// <summary>Gets the offset of the invalid value in the reader's input.</summary>
    public int Offset { get; } = offset;
}
