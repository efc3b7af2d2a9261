using System.Buffers;
using System.Buffers.Binary;

namespace Coordination.Caching;

/// <summary>Says where a key's value is stored, and which removals the value is newer than.</summary>
/// <param name="KeyZxid">The value is newer than the removals of its key up to this zxid.</param>
/// <param name="TagZxid">The value is newer than the removals of any tag up to this zxid.</param>
/// <param name="Tags">The hashes of the entry's tags.</param>
internal readonly record struct EntryHeader(ulong ValueId, ulong Generation, long KeyZxid, long TagZxid, ulong[] Tags)
{
    private const int Digits = 16;

    public static EntryHeader Parse(string text) =>
        new(Field(text, 0), Field(text, 1), (long)Field(text, 2), (long)Field(text, 3), ParseTags(text.AsSpan(4 * Digits)));

    public static ulong[] ParseTags(ReadOnlySpan<char> text)
    {
        ulong[] tags = text.IsEmpty ? [] : new ulong[text.Length / Digits];
        for (int i = 0; i < tags.Length; i++)
            tags[i] = Field(text, i);
        return tags;
    }

    public static string FormatTags(ulong[] tags) => string.Concat(tags.Select(static tag => $"{tag:x16}"));

    /// <summary>Returns a copy whose ID depends on all fields, so that one ID never stands for two sets of tags.</summary>
    public EntryHeader WithDerivedId() => this with { ValueId = Buckets.Hash(Format()) };

    /// <summary>Returns the header as a string, which every cache can store without a serializer of ours.</summary>
    public string Format() => $"{ValueId:x16}{Generation:x16}{KeyZxid:x16}{TagZxid:x16}{FormatTags(Tags)}";

    private static ulong Field(ReadOnlySpan<char> text, int index)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        return Convert.FromHexString(text.Slice(index * Digits, Digits), bytes, out _, out _) == OperationStatus.Done
            ? BinaryPrimitives.ReadUInt64BigEndian(bytes)
            : throw new FormatException("A cached header is not hexadecimal.");
    }
}
