using System.Buffers.Binary;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// The item format of Curator's queues: the version 0x00010001; then, for each element, the byte 0x01, its length and its data; and finally
/// the byte 0x02. The version and the lengths are 4-byte big-endian integers.
/// </summary>
internal static class QueueEnvelope
{
    private const int Format = 0x00010001;
    private const byte Element = 1;
    private const byte End = 2;

    public static byte[] Wrap(ReadOnlySpan<byte> element)
    {
        byte[] data = new byte[sizeof(int) + 1 + sizeof(int) + element.Length + 1];
        BinaryPrimitives.WriteInt32BigEndian(data, Format);
        data[4] = Element;
        BinaryPrimitives.WriteInt32BigEndian(data.AsSpan(5), element.Length);
        element.CopyTo(data.AsSpan(9));
        data[^1] = End;
        return data;
    }

    /// <summary>Returns the elements of an item. There is at least one.</summary>
    /// <exception cref="UnreadableValueException">The data is not a valid envelope.</exception>
    public static IReadOnlyList<ReadOnlyMemory<byte>> Unwrap(Znode znode)
    {
        ReadOnlyMemory<byte> rest = znode.Data;
        if (rest.Length < sizeof(int) || BinaryPrimitives.ReadInt32BigEndian(rest.Span) != Format)
            throw new UnreadableValueException(znode.Path, "it does not start with the queue item header");

        rest = rest[sizeof(int)..];
        var elements = new List<ReadOnlyMemory<byte>>(1);
        while (rest.Length > sizeof(int) && rest.Span[0] == Element)
        {
            int length = BinaryPrimitives.ReadInt32BigEndian(rest.Span[1..]);
            rest = rest[(1 + sizeof(int))..];
            if (length < 0 || length > rest.Length)
                throw new UnreadableValueException(znode.Path, Invariant($"the element length {length} is invalid for the size of the item"));
            elements.Add(rest[..length]);
            rest = rest[length..];
        }

        return elements.Count > 0 && rest.Span is [End]
            ? elements
            : throw new UnreadableValueException(znode.Path, "the queue item has no elements or no valid end marker");
    }
}
