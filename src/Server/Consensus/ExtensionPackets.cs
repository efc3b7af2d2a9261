using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>
/// Coordination's extensions to the quorum protocol. They are sent only to Coordination servers (see <see cref="LearnerInfo.IsOwn"/>), and
/// carry no data unless stated. Type 0x140 is taken by the peer check, which never reaches the consensus core.
/// </summary>
internal static class ExtensionPackets
{
    /// <summary>Leader to learner: follow the successor without an election. The data is an <see cref="ActivationHeader"/>.</summary>
    public const QuorumPacketType LeadershipTransfer = (QuorumPacketType)0x100;

    /// <summary>Learner to leader: transfer leadership to the sender.</summary>
    public const QuorumPacketType AskForLeadership = (QuorumPacketType)0x101;

    /// <summary>Learner to leader: the sender's disk is nearly full, and only the reserved space is left.</summary>
    public const QuorumPacketType DiskFull = (QuorumPacketType)0x102;

    /// <summary>Learner to leader: the sender's disk has free space again.</summary>
    public const QuorumPacketType DiskHasSpace = (QuorumPacketType)0x103;

    /// <summary>Leader to learner: reject clients' writes.</summary>
    public const QuorumPacketType RefuseWrites = (QuorumPacketType)0x104;

    /// <summary>Leader to learner: accept clients' writes again.</summary>
    public const QuorumPacketType AcceptWrites = (QuorumPacketType)0x105;

    /// <summary>Leader to a learner with a full disk: pause replication, because the other members form a quorum.</summary>
    public const QuorumPacketType SuspendLearner = (QuorumPacketType)0x106;

    /// <summary>
    /// Leader to learner, between ACKEPOCH and NEWLEADER: the text of the committed configuration. NEWLEADER carries only the newest
    /// configuration, which may never be committed.
    /// </summary>
    public const QuorumPacketType CommittedMembers = (QuorumPacketType)0x107;

    /// <summary>
    /// Leader to learner, after <see cref="CommittedMembers"/> and before synchronization: the text of a proposed configuration that the
    /// learner's log lacks.
    /// </summary>
    public const QuorumPacketType ProposedMembers = (QuorumPacketType)0x108;

    /// <summary>
    /// Writes the zxid that the forwarding server had applied when a request arrived into the unused zxid field of the REQUEST packet. An
    /// observer master forwards the value unchanged.
    /// </summary>
    /// <param name="start">The packet's offset in <paramref name="output"/>.</param>
    public static void WriteAsOf(FrameBuffer output, int start, Zxid asOf)
    {
        output.PatchInt32(start + sizeof(int), asOf.Epoch);
        output.PatchInt32(start + (2 * sizeof(int)), (int)asOf.Counter);
    }

    public static void WriteMembers(ref JuteWriter writer, QuorumPacketType type, QuorumConfiguration members)
    {
        writer.WriteInt32((int)type);
        writer.WriteInt64(QuorumPacketWriter.NoZxid.Value);
        writer.WriteString(members.ToString());
        writer.WriteInt32(-1);
    }

    public static void WriteTransfer(ref JuteWriter writer, long successor)
    {
        writer.WriteInt32((int)LeadershipTransfer);
        writer.WriteInt64(QuorumPacketWriter.NoZxid.Value);
        writer.WriteInt32(ActivationHeader.Size);
        new ActivationHeader(successor).Write(ref writer);
        writer.WriteInt32(-1);
    }
}
