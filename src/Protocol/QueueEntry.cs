using System.Buffers.Binary;

namespace Coordination.Protocol;

/// <summary>
/// A protocol extension with which one request enters a lock's queue. This record follows the <see cref="CreateRequest"/> of an ephemeral
/// sequential <c>create2</c>, where other servers ignore it. The response then ends with the number of parents that were created, and
/// possibly the parent's <see cref="GetChildren2Response"/>.
/// </summary>
/// <param name="Parents">How many ancestors, counted from the parent upward, the server creates if they are missing: containers with the znode's ACL.</param>
/// <param name="Temporary">How many of those the server deletes when they are idle, if this request created them.</param>
/// <param name="Lists">Whether the client wants the parent's children.</param>
internal readonly record struct QueueEntry(int Parents, int Temporary, bool Lists) : IJuteRecord<QueueEntry>
{
    public const int MaxParents = 16;
    public const int MaxListed = 1024;

    /// <summary>"entr" in ASCII. It follows <see cref="StopNotice.OptIn"/>, and asks the server to say whether it offers the extension.</summary>
    public const int OptIn = 0x656E7472;

    /// <summary>The xid of a <see cref="Notice"/>, and of the creates that a member sends to a leader without the extension.</summary>
    public const int Xid = -66;

    // The record ends with one of these, so a follower recognizes it without decoding the request. A plain create ends with its mode.
    private const int EndWithListing = 0x656E744C;
    private const int EndWithoutListing = 0x656E744E;

    /// <summary>Returns <see cref="Lists"/>, or null if the request does not end with this record.</summary>
    public static bool? Peek(ReadOnlySpan<byte> request) => BinaryPrimitives.ReadInt32BigEndian(request[^sizeof(int)..]) switch
    {
        EndWithListing => true,
        EndWithoutListing => false,
        _ => null,
    };

    /// <summary>Tells a connected client that the offer has changed, because its server has another leader.</summary>
    public static ReplyHeader Notice(bool isOffered) => new(Xid, -1, isOffered ? ErrorCode.Ok : ErrorCode.Unimplemented);

    /// <summary>Returns whether a <see cref="Notice"/> offers the extension, or null for any other frame.</summary>
    public static bool? ReadNotice(ReadOnlySpan<byte> frame) => frame.Length == ReplyHeader.Size && BinaryPrimitives.ReadInt32BigEndian(frame) == Xid
        ? BinaryPrimitives.ReadInt32BigEndian(frame[^sizeof(int)..]) == (int)ErrorCode.Ok
        : null;

    /// <inheritdoc/>
    public static QueueEntry Read(ref JuteReader reader) => new(reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt32() == EndWithListing);

    /// <inheritdoc/>
    public void Write(ref JuteWriter writer)
    {
        writer.WriteInt32(Parents);
        writer.WriteInt32(Temporary);
        writer.WriteInt32(Lists ? EndWithListing : EndWithoutListing);
    }
}
