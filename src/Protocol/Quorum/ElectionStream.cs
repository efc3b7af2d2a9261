using System.Buffers;
using System.Buffers.Binary;

namespace Coordination.Protocol;

/// <summary>Splits the data of an election connection into the length-prefixed messages that follow the greeting.</summary>
internal static class ElectionStream
{
    /// <summary>The maximum message length, in bytes, as in Apache ZooKeeper. A longer message closes the connection.</summary>
    public const int MaxMessage = 512 * 1024;

    /// <summary>Tries to read a message from the start of a buffer.</summary>
    /// <param name="bytes">The bytes received so far.</param>
    /// <param name="message">The message without its length prefix, as a slice of the buffer.</param>
    /// <param name="length">When this method returns, the number of bytes that were read from the buffer.</param>
    /// <returns><see langword="true"/> if a message was read; <see langword="false"/> if more data is needed.</returns>
    /// <exception cref="JuteFormatException">The message length is out of range.</exception>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> message, out int length)
    {
        message = default;
        length = 0;
        if (bytes.Length < sizeof(int))
            return false;

        int announced = LengthOf(bytes);
        if (bytes.Length - sizeof(int) < announced)
            return false;

        length = sizeof(int) + announced;
        message = bytes[sizeof(int)..length];
        return true;
    }

    /// <summary>Tries to read a message from the start of a buffer that can have several segments.</summary>
    /// <param name="bytes">The bytes received so far. On success, the sequence is advanced past the message.</param>
    /// <param name="message">The message without its length prefix, as a slice of the buffer.</param>
    /// <returns>
    /// <see langword="true"/> if a message was read; <see langword="false"/> if more data is needed, in which case nothing is consumed.
    /// </returns>
    /// <exception cref="JuteFormatException">The message length is out of range.</exception>
    public static bool TryRead(ref ReadOnlySequence<byte> bytes, out ReadOnlySequence<byte> message)
    {
        message = default;
        if (bytes.Length < sizeof(int))
            return false;

        Span<byte> head = stackalloc byte[sizeof(int)];
        bytes.Slice(0, sizeof(int)).CopyTo(head);
        int announced = LengthOf(head);
        if (bytes.Length - sizeof(int) < announced)
            return false;

        message = bytes.Slice(sizeof(int), announced);
        bytes = bytes.Slice(message.End);
        return true;
    }

    private static int LengthOf(ReadOnlySpan<byte> bytes)
    {
        int length = BinaryPrimitives.ReadInt32BigEndian(bytes);
        return length is > 0 and <= MaxMessage
            ? length
            : throw new JuteFormatException(
                length > 0 ? JuteError.Oversized : JuteError.NegativeLength,
                0,
                Invariant($"At byte 0: a message must have 1 to {MaxMessage} bytes, but has {length}."));
    }
}
