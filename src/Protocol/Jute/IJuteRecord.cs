namespace Coordination.Protocol;

/// <summary>Represents a protocol record, which is serialized as its fields in order, without a type tag or length.</summary>
/// <typeparam name="TSelf">The type that implements this interface.</typeparam>
internal interface IJuteRecord<TSelf>
    where TSelf : IJuteRecord<TSelf>
{
    /// <summary>Reads a record.</summary>
    /// <param name="reader">A reader positioned at the first field. It is advanced past the last field.</param>
    /// <returns>The record.</returns>
    /// <exception cref="JuteFormatException">The bytes are not a valid record of this type.</exception>
    static abstract TSelf Read(ref JuteReader reader);

    /// <summary>Writes the record's fields.</summary>
    /// <param name="writer">The writer to append to.</param>
    void Write(ref JuteWriter writer);
}
