using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace Coordination.Protocol;

/// <summary>A zero-copy view of a packet in a buffer. It is valid only as long as the buffer is.</summary>
internal readonly ref struct QuorumPacketView
{
    private readonly ReadOnlySpan<byte> _ids;

    internal QuorumPacketView(QuorumPacketType type, Zxid zxid, ReadOnlySpan<byte> data, bool hasData, ReadOnlySpan<byte> ids, int length)
    {
        Type = type;
        Zxid = zxid;
        Data = data;
        HasData = hasData;
        _ids = ids;
        Length = length;
    }

    /// <summary>Gets the packet type. The value is not validated.</summary>
    public QuorumPacketType Type { get; }

    /// <summary>Gets the zxid, whose meaning depends on the packet type.</summary>
    public Zxid Zxid { get; }

    /// <summary>Gets the data, or an empty span if the packet has none.</summary>
    public ReadOnlySpan<byte> Data { get; }

    /// <summary>Gets a value indicating whether the data field is not null. The data can still be empty.</summary>
    public bool HasData { get; }

    /// <summary>Gets the size of the packet in the buffer, in bytes.</summary>
    public int Length { get; }

    /// <summary>Reads the data as a single record, such as <see cref="LearnerInfo"/>.</summary>
    /// <typeparam name="T">The type of the record.</typeparam>
    /// <exception cref="JuteFormatException">The data is not a valid record of this type.</exception>
    public T ReadData<T>()
        where T : IJuteRecord<T>
    {
        var reader = new JuteReader(Data);
        return T.Read(ref reader);
    }

    /// <summary>Reads the data as text, such as the configuration in a <see cref="QuorumPacketType.NewLeader"/> packet.</summary>
    /// <returns>The text, or an empty string if the packet has no data.</returns>
    public string ReadText() => JuteReader.TextOf(Data);

    /// <summary>Gets the client's authenticated identities in serialized form. Equal bytes represent equal identities.</summary>
    public ReadOnlySpan<byte> AuthInfo => _ids;

    /// <summary>Reads the client's authenticated identities.</summary>
    /// <returns>A new array, or <see langword="null"/> if the packet has no identities.</returns>
    public AuthId[]? ReadAuthInfo() => ReadAuthInfo(_ids);

    /// <summary>Reads identities from a copy of <see cref="AuthInfo"/>.</summary>
    /// <param name="bytes">The serialized identities.</param>
    /// <returns>A new array, or <see langword="null"/> if the packet has no identities.</returns>
    /// <exception cref="JuteFormatException">The bytes are not a valid list of identities.</exception>
    public static AuthId[]? ReadAuthInfo(ReadOnlySpan<byte> bytes)
    {
        var reader = new JuteReader(bytes);
        return QuorumPacket.ReadIds(ref reader);
    }

    /// <summary>Copies the packet out of the buffer.</summary>
    /// <returns>A packet that owns its data.</returns>
    public QuorumPacket ToPacket() => new(Type, Zxid, HasData ? Data.ToArray() : null, ReadAuthInfo());
}

/// <summary>
/// Reads packets from input that arrives in pieces. A packet has no length prefix, so its fields determine where it ends. A negative or
/// oversized length is rejected as soon as it arrives, without waiting for the data or allocating memory for it.
/// </summary>
internal static class QuorumPacketReader
{
    private const int ZxidOffset = 4;
    private const int DataLengthOffset = 12;
    private const int DataOffset = 16;

    /// <summary>Tries to read a packet from the start of a buffer.</summary>
    /// <param name="bytes">The bytes received so far.</param>
    /// <param name="maxData">The maximum size, in bytes, of the data and of the list of identities.</param>
    /// <param name="packet">When this method returns, a view of the packet in the buffer, if it is complete.</param>
    /// <returns><see langword="true"/> if a packet was read; <see langword="false"/> if more data is needed.</returns>
    /// <exception cref="JuteFormatException">The bytes cannot be the start of a valid packet.</exception>
    public static bool TryRead(ReadOnlySpan<byte> bytes, int maxData, out QuorumPacketView packet)
    {
        packet = default;
        if (!TryFindIds(bytes, maxData, out int ids) || !TryFindEnd(bytes, ids, maxData, out int end))
            return false;

        int dataLength = BinaryPrimitives.ReadInt32BigEndian(bytes[DataLengthOffset..]);
        packet = new QuorumPacketView(
            (QuorumPacketType)BinaryPrimitives.ReadInt32BigEndian(bytes),
            new Zxid(BinaryPrimitives.ReadInt64BigEndian(bytes[ZxidOffset..])),
            bytes[DataOffset..ids],
            dataLength >= 0,
            bytes[ids..end],
            end);
        return true;
    }

    /// <summary>Tries to read a packet from the start of a buffer that can have several segments.</summary>
    /// <param name="bytes">The bytes received so far. On success, the sequence is advanced past the packet.</param>
    /// <param name="maxData">The maximum size, in bytes, of the data and of the list of identities.</param>
    /// <param name="packet">When this method returns, a copy of the packet, if it is complete.</param>
    /// <returns>
    /// <see langword="true"/> if a packet was read; <see langword="false"/> if more data is needed, in which case nothing is consumed.
    /// </returns>
    /// <exception cref="JuteFormatException">The bytes cannot be the start of a valid packet.</exception>
    public static bool TryRead(ref ReadOnlySequence<byte> bytes, int maxData, out QuorumPacket packet)
    {
        if (bytes.IsSingleSegment)
            return TryTake(bytes.FirstSpan, ref bytes, maxData, out packet);

        packet = default;
        Span<byte> start = stackalloc byte[DataOffset];
        if (bytes.Length < DataOffset)
            return false;

        // Wait until all of the data has arrived before copying it. Otherwise, every new segment would repeat the copy.
        bytes.Slice(0, DataOffset).CopyTo(start);
        if (bytes.Length < DataOffset + (long)Math.Max(DataLengthOf(start, maxData), 0) + sizeof(int))
            return false;

        int length = (int)Math.Min(bytes.Length, DataOffset + (2L * maxData) + sizeof(int));
        byte[] rented = BufferPool.Rent(length);
        try
        {
            bytes.Slice(0, length).CopyTo(rented);
            return TryTake(rented.AsSpan(0, length), ref bytes, maxData, out packet);
        }
        finally
        {
            BufferPool.Return(rented);
        }
    }

    private static bool TryTake(ReadOnlySpan<byte> contiguous, ref ReadOnlySequence<byte> bytes, int maxData, out QuorumPacket packet)
    {
        packet = default;
        if (!TryRead(contiguous, maxData, out QuorumPacketView view))
            return false;

        packet = view.ToPacket();
        bytes = bytes.Slice(view.Length);
        return true;
    }

    private static bool TryFindIds(ReadOnlySpan<byte> bytes, int maxData, out int offset)
    {
        offset = DataOffset;
        if (bytes.Length < DataOffset)
            return false;

        int length = DataLengthOf(bytes, maxData);
        offset += Math.Max(length, 0);
        return bytes.Length - sizeof(int) >= offset;
    }

    private static int DataLengthOf(ReadOnlySpan<byte> bytes, int maxData)
    {
        int length = BinaryPrimitives.ReadInt32BigEndian(bytes[DataLengthOffset..]);
        Check(length, maxData, DataLengthOffset);
        return length;
    }

    private static bool TryFindEnd(ReadOnlySpan<byte> bytes, int ids, int maxData, out int end)
    {
        int count = BinaryPrimitives.ReadInt32BigEndian(bytes[ids..]);
        end = ids + sizeof(int);
        if (count > maxData / AuthId.MinimumSize)
            Throw(JuteError.Oversized, ids, Invariant($"{count} identities exceed the limit of {maxData} bytes"));

        long limit = end + (long)maxData;
        for (long strings = 2L * Math.Max(count, 0); strings > 0; strings--)
        {
            if (bytes.Length - end < sizeof(int))
                return false;

            int length = BinaryPrimitives.ReadInt32BigEndian(bytes[end..]);
            Check(length, maxData, end);
            if (Math.Max(length, 0) > limit - end - sizeof(int))
                Throw(JuteError.Oversized, end, Invariant($"the identities exceed the limit of {maxData} bytes"));
            if (bytes.Length - end - sizeof(int) < length)
                return false;

            end += sizeof(int) + Math.Max(length, 0);
        }

        return true;
    }

    private static void Check(int length, int maxData, int offset)
    {
        if (length < -1)
            Throw(JuteError.NegativeLength, offset, Invariant($"length {length} is negative"));
        if (length > maxData)
            Throw(JuteError.Oversized, offset, Invariant($"length {length} exceeds the limit of {maxData} bytes"));
    }

    [DoesNotReturn]
    private static void Throw(JuteError error, int offset, string detail) =>
        throw new JuteFormatException(error, offset, Invariant($"At byte {offset}: {detail}."));
}
