using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>The packets for comparing histories and trees. They are sent only to Coordination servers.</summary>
internal static class IntegrityPackets
{
    /// <summary>Leader to learner, before LEADERINFO. The data is a <see cref="LeaderHistory"/>.</summary>
    public const QuorumPacketType History = (QuorumPacketType)0x110;

    /// <summary>
    /// Learner to leader: the learner refuses this leader, because following it would lose committed transactions. The packet's zxid is the
    /// last transaction that the learner must keep.
    /// </summary>
    public const QuorumPacketType RefusesHistory = (QuorumPacketType)0x111;

    /// <summary>Learner to leader: the learner's tree does not match the digest in a transaction.</summary>
    public const QuorumPacketType Mismatch = (QuorumPacketType)0x112;

    /// <summary>Leader to learner: report the tree's digest when the tree is at the packet's zxid.</summary>
    public const QuorumPacketType AskDigest = (QuorumPacketType)0x113;

    /// <summary>
    /// Learner to leader: the data is the 8-byte digest of its tree at the packet's zxid, and then the byte 1 if the tree is a
    /// <see cref="HistoryTraits.Copy"/>.
    /// </summary>
    public const QuorumPacketType Digest = (QuorumPacketType)0x114;

    /// <summary>Leader to learner: resynchronize, because a quorum has a different digest at the packet's zxid.</summary>
    public const QuorumPacketType Diverged = (QuorumPacketType)0x115;

    /// <summary>Leader to learner: clear <see cref="HistoryTraits.Copy"/>, because all voters have the learner's digest.</summary>
    public const QuorumPacketType Confirmed = (QuorumPacketType)0x116;

    public static void Send(ZabOutbox outbox, PeerLink link, QuorumPacketType type, Zxid zxid, byte[]? data = null)
    {
        var writer = new JuteWriter(link.Output);
        new QuorumPacket(type, zxid, data, null).Write(ref writer);
        writer.Flush();
        outbox.MarkDirty(link);
    }
}

/// <summary>A leader's summary of its history, which lets a learner refuse the leader before changing any local data.</summary>
/// <param name="Epoch">The leader's epoch, or 0 until the leader is established.</param>
/// <param name="Last">The last zxid in the leader's history.</param>
internal sealed record LeaderHistory(int Epoch, Zxid Last, IdentityView Identity, EpochGaps Gaps)
{
    /// <exception cref="JuteFormatException">The data is malformed.</exception>
    public static LeaderHistory Read(ReadOnlySpan<byte> data)
    {
        var reader = new JuteReader(data);
        return new(reader.ReadInt32(), new Zxid(reader.ReadInt64()), IdentityView.Parse(reader.ReadString()), EpochGaps.Read(ref reader));
    }

    public byte[] ToBytes()
    {
        using FrameBuffer bytes = new(1024);
        var writer = new JuteWriter(bytes);
        writer.WriteInt32(Epoch);
        writer.WriteInt64(Last.Value);
        writer.WriteString(Identity.Format());
        Gaps.Write(ref writer);
        writer.Flush();
        return bytes.WrittenSpan.ToArray();
    }
}
