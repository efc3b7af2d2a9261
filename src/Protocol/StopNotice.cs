using System.Buffers.Binary;

namespace Coordination.Protocol;

/// <summary>
/// A protocol extension that tells a client that its server is stopping gracefully. The client sends no further calls, and disconnects when
/// those in flight are answered. It opts in with its handshake, because a stop could overtake a separate request and the writes after it.
/// </summary>
internal static class StopNotice
{
    /// <summary>"stop" in ASCII. It follows the <see cref="ConnectRequest"/> in its frame, where Apache ZooKeeper ignores it.</summary>
    public const int OptIn = 0x73746F70;

    private const int Xid = -65;

    /// <summary>The whole notice. A server that is already stopping sends it in place of the handshake's response.</summary>
    public static ReplyHeader Header => new(Xid, -1, ErrorCode.Ok);

    public static bool Matches(ReadOnlySpan<byte> frame) => frame.Length == ReplyHeader.Size && BinaryPrimitives.ReadInt32BigEndian(frame) == Xid;

    /// <summary>Reads the rest of a handshake's frame, and returns whether the client opted in.</summary>
    public static bool ReadOptIn(ref JuteReader reader) => reader.Remaining >= sizeof(int) && reader.ReadInt32() == OptIn;
}
