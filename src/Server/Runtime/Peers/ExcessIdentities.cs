using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// Handles forwarded requests with too many auth identities. An Apache follower accepts any number from a client and forwards them all with
/// each request. This class fails only the request. It keeps the follower connected, because the follower's other clients depend on it.
/// </summary>
internal static class ExcessIdentities
{
    private const int DataLengthOffset = 12;
    private const int DataOffset = 16;

    /// <summary>The offset of the operation code, after the session id and the request number.</summary>
    private const int OperationOffset = DataOffset + 12;

    /// <summary>
    /// Consumes a packet that failed to parse, if it is a request whose only fault is its auth identities. The consensus core gets a
    /// substitute request that always fails. Sync, createSession and closeSession need no identities, so they still succeed.
    /// </summary>
    public static bool TryTakeRequest(ConnectedPeer peer, ZabPeer core, int maxData)
    {
        ReadOnlySpan<byte> bytes = peer.Connection.Received;
        if (peer.Link.Learner is null || bytes.Length < QuorumPacket.MinimumSize
            || (QuorumPacketType)BinaryPrimitives.ReadInt32BigEndian(bytes) != QuorumPacketType.Request)
        {
            return false;
        }

        int length = BinaryPrimitives.ReadInt32BigEndian(bytes[DataLengthOffset..]);
        if (length < ForwardedRequestHeader.Size || length > Math.Min(maxData, bytes.Length - QuorumPacket.MinimumSize))
            return false;

        int end = DataOffset + length;
        byte[] request = [.. bytes[..end], 0xFF, 0xFF, 0xFF, 0xFF];
        Span<byte> operation = request.AsSpan(OperationOffset, sizeof(int));
        if ((OpCode)BinaryPrimitives.ReadInt32BigEndian(operation) is not (OpCode.Sync or OpCode.CreateSession or OpCode.CloseSession))
            BinaryPrimitives.WriteInt32BigEndian(operation, (int)OpCode.Auth);
        peer.Identities = new IdentityScanner(BinaryPrimitives.ReadInt32BigEndian(bytes[end..]), maxData);
        peer.Connection.Take(end + sizeof(int));
        if (QuorumPacketReader.TryRead(request, maxData, out QuorumPacketView packet))
            core.Receive(peer.Link, packet);
        return true;
    }

    /// <summary>Skips the auth identities received so far. Returns false if nothing could be skipped until more bytes arrive.</summary>
    public static bool TrySkip(ConnectedPeer peer)
    {
        int count = peer.Identities!.Scan(peer.Connection.Received);
        peer.Connection.Take(count);
        if (peer.Identities.IsComplete)
            peer.Identities = null;
        return count > 0;
    }
}
