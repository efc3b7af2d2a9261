using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Unicode;

namespace Coordination.Protocol;

/// <summary>
/// Reads jute, the record encoding of Apache ZooKeeper: big-endian integers, length-prefixed strings and buffers (where -1 means null), and
/// count-prefixed vectors. Every length is checked against the limit and the remaining input before it is used.
/// </summary>
internal ref struct JuteReader
{
    /// <summary>Apache ZooKeeper's default for <c>jute.maxbuffer</c>: the maximum size of a string, buffer or frame, in bytes.</summary>
    public const int DefaultMaxBuffer = 0xfffff;

    private readonly ReadOnlySpan<byte> _bytes;
    private readonly int _maxLength;
    private int _position;

    /// <summary>Initializes a reader at the start of <paramref name="bytes"/>.</summary>
    /// <param name="bytes">A record or the body of a frame.</param>
    /// <param name="maxLength">The maximum length of a string or buffer, in bytes.</param>
    public JuteReader(ReadOnlySpan<byte> bytes, int maxLength = int.MaxValue)
    {
        _bytes = bytes;
        _maxLength = maxLength;
    }

    /// <summary>Gets the number of bytes read so far.</summary>
    public readonly int Position => _position;

    /// <summary>
    /// Gets the number of unread bytes. Both Coordination and Apache ZooKeeper servers ignore bytes that remain after the last field.
    /// </summary>
    public readonly int Remaining => _bytes.Length - _position;

    /// <summary>
    /// Gets a value indicating whether a Boolean field had a byte other than 0 or 1. Such a byte is read as true, so writing the record
    /// again would not reproduce the input.
    /// </summary>
    public bool SawOddBoolean { get; private set; }

    /// <summary>Reads one byte.</summary>
    /// <returns>The byte.</returns>
    public byte ReadByte()
    {
        Require(1);
        return _bytes[_position++];
    }

    /// <summary>Reads a Boolean value. Any nonzero byte is true.</summary>
    /// <returns>The value.</returns>
    public bool ReadBoolean()
    {
        byte value = ReadByte();
        if (value > 1)
            SawOddBoolean = true;

        return value != 0;
    }

    /// <summary>Reads a big-endian 32-bit integer.</summary>
    /// <returns>The value.</returns>
    public int ReadInt32()
    {
        Require(sizeof(int));
        int value = BinaryPrimitives.ReadInt32BigEndian(_bytes[_position..]);
        _position += sizeof(int);
        return value;
    }

    /// <summary>Reads a big-endian 64-bit integer.</summary>
    /// <returns>The value.</returns>
    public long ReadInt64()
    {
        Require(sizeof(long));
        long value = BinaryPrimitives.ReadInt64BigEndian(_bytes[_position..]);
        _position += sizeof(long);
        return value;
    }

    /// <summary>Reads a buffer without copying it.</summary>
    /// <param name="isNull">When this method returns, whether the buffer is null (its length is -1).</param>
    /// <returns>A slice of the input, which is empty for a null buffer.</returns>
    public ReadOnlySpan<byte> ReadBufferSpan(out bool isNull)
    {
        int length = ReadLength();
        isNull = length < 0;
        if (length <= 0)
            return default;

        ReadOnlySpan<byte> span = _bytes.Slice(_position, length);
        _position += length;
        return span;
    }

    /// <summary>Reads a buffer into a new array.</summary>
    /// <returns>The bytes, or <see langword="null"/>.</returns>
    public byte[]? ReadBuffer()
    {
        ReadOnlySpan<byte> span = ReadBufferSpan(out bool isNull);
        return isNull ? null : span.Length == 0 ? [] : span.ToArray();
    }

    /// <summary>Reads a string. Invalid UTF-8 is replaced with U+FFFD, as in Apache ZooKeeper.</summary>
    /// <returns>The string, or <see langword="null"/>.</returns>
    public string? ReadString()
    {
        ReadOnlySpan<byte> span = ReadBufferSpan(out bool isNull);
        if (isNull)
            return null;

        return TextOf(span);
    }

    /// <summary>Reads a string and treats null as empty. The kazoo client writes an empty string as null (length -1).</summary>
    /// <returns>The string, which is never null.</returns>
    public string ReadStringOrEmpty() => ReadString() ?? "";

    /// <summary>Reads a string that must not be null. Apache ZooKeeper treats a null path in most requests as a malformed record.</summary>
    /// <returns>The string.</returns>
    /// <exception cref="JuteFormatException">The string is malformed or null.</exception>
    public string ReadStringNotNull()
    {
        int at = _position;
        return ReadString() ?? throw NullText(at);
    }

    /// <summary>Reads a string that must not be null, without decoding it.</summary>
    /// <returns>The unvalidated UTF-8 bytes, as a slice of the input.</returns>
    /// <exception cref="JuteFormatException">The string is malformed or null.</exception>
    public ReadOnlySpan<byte> ReadStringSpanNotNull()
    {
        int at = _position;
        ReadOnlySpan<byte> text = ReadBufferSpan(out bool isNull);
        return isNull ? throw NullText(at) : text;
    }

    /// <summary>
    /// Reads the element count of a vector. The count has no fixed limit, but a count that cannot fit in the remaining input is rejected
    /// before any memory is allocated.
    /// </summary>
    /// <param name="minimumElementSize">The minimum size of one element, in bytes.</param>
    /// <returns>The count, or -1 for a null vector. Other negative counts are read as 0, as in Apache ZooKeeper.</returns>
    public int ReadCount(int minimumElementSize)
    {
        int at = _position;
        int count = ReadInt32();
        if (count == -1)
            return -1;
        if (count < 0)
            return 0;
        if (count > Remaining / minimumElementSize)
            Throw(JuteError.Truncated, at, Invariant($"a vector declares {count} elements, but only {Remaining} bytes remain"));

        return count;
    }

    /// <summary>Reads a vector of strings.</summary>
    /// <returns>The strings, or <see langword="null"/> for a null vector.</returns>
    /// <exception cref="JuteFormatException">One of the strings is null.</exception>
    public string[]? ReadStrings()
    {
        int count = ReadCount(sizeof(int));
        if (count < 0)
            return null;
        if (count == 0)
            return [];

        var strings = new string[count];
        for (int i = 0; i < count; i++)
            strings[i] = ReadStringNotNull();
        return strings;
    }

    /// <summary>Reads an ACL.</summary>
    /// <returns>The entries, or <see langword="null"/> for a null vector.</returns>
    public Acl[]? ReadAcls()
    {
        int count = ReadCount(Acl.MinimumSize);
        if (count < 0)
            return null;
        if (count == 0)
            return [];

        var list = new Acl[count];
        for (int i = 0; i < count; i++)
            list[i] = Acl.Read(ref this);
        return list;
    }

    /// <summary>Reads a record.</summary>
    /// <typeparam name="T">The type of the record.</typeparam>
    /// <returns>The record.</returns>
    public T Read<T>()
        where T : IJuteRecord<T> => T.Read(ref this);

    private static JuteFormatException NullText(int at) => new(JuteError.NullText, at, Invariant($"At byte {at}: a required string is null."));

    /// <summary>Decodes UTF-8, and replaces invalid bytes with U+FFFD.</summary>
    internal static string TextOf(ReadOnlySpan<byte> bytes) => Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : Repair(bytes);

    /// <summary>Decodes invalid UTF-8 without <see cref="Encoding"/>, which would allocate 38 bytes for every invalid input byte.</summary>
    private static string Repair(ReadOnlySpan<byte> bytes)
    {
        char[] rented = ArrayPool<char>.Shared.Rent(bytes.Length);
        Utf8.ToUtf16(bytes, rented, out _, out int length);
        string text = new(rented, 0, length);
        ArrayPool<char>.Shared.Return(rented);
        return text;
    }

    private int ReadLength()
    {
        int at = _position;
        int length = ReadInt32();
        if (length < -1)
            Throw(JuteError.NegativeLength, at, Invariant($"length {length} is negative"));
        if (length > _maxLength)
            Throw(JuteError.Oversized, at, Invariant($"length {length} exceeds the limit of {_maxLength} bytes"));
        if (length > Remaining)
            Throw(JuteError.Truncated, at, Invariant($"the length is {length}, but only {Remaining} bytes remain"));
        return length;
    }

    private readonly void Require(int count)
    {
        if (Remaining < count)
            Throw(JuteError.Truncated, _position, Invariant($"{count} bytes are needed, but only {Remaining} remain"));
    }

    [DoesNotReturn]
    private static void Throw(JuteError error, int offset, string detail) =>
        throw new JuteFormatException(error, offset, Invariant($"At byte {offset}: {detail}."));
}
