using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Storage;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>Checks that the packets and votes that a server sends are consistent with the data on its disk.</summary>
internal sealed class PacketRules(SimulatedCluster cluster)
{
    private readonly HashSet<(long Sid, Zxid Last, long Epoch)> _candidacies = [];
    private readonly HashSet<(long Sid, int Epoch)> _promises = [];

    public void ForgetPromises(long sid) => _promises.RemoveWhere(promise => promise.Sid == sid);

    /// <summary>
    /// Checks that a server's vote for itself matches its disk. Only the first sending of a vote is checked: other servers repeat the vote,
    /// so the server may receive it back and adopt it again after its log was truncated.
    /// </summary>
    public void VoteSent(SimulatedServer server, in ElectionNotification vote)
    {
        if (vote.State != PeerState.Looking || vote.Leader != server.Sid || !_candidacies.Add((vote.Leader, vote.Zxid, vote.PeerEpoch)))
            return;
        int epoch = server.DurableEpoch(EpochFiles.CurrentName);
        bool showsFiles = server.Condition.IsSetAside && epoch == 0 && vote.PeerEpoch == 1;
        if (vote.Zxid != ReportableZxid(server) || (vote.PeerEpoch != epoch && !showsFiles))
        {
            throw new ViolationException(
                "Z2", $"{server} votes with {vote.Zxid} and epoch {vote.PeerEpoch}, but its disk has {ReportableZxid(server)} and {epoch}");
        }
    }

    /// <summary>The last zxid that a server must report. After data loss, it is <see cref="Vote.Untrusted"/> rather than zero.</summary>
    private static Zxid ReportableZxid(SimulatedServer server) => server.HasLostData ? Vote.Untrusted : server.Shadow.Durable;

    public void PacketReceived(SimulatedServer server, in QuorumPacketView packet)
    {
        if (packet.Type != QuorumPacketType.Ping)
            cluster.Trace.Add(cluster.Now, server.Sid, "receives", packet.Zxid.Value, 0, Name(packet.Type));
    }

    /// <summary>Checks the complete packets that a server sends.</summary>
    public void PacketsSent(SimulatedServer server, PeerEnd end)
    {
        ReadOnlySpan<byte> rest = end.Link.Output.WrittenSpan;
        while (!rest.IsEmpty)
        {
            if (!QuorumPacketReader.TryRead(rest, QuorumPacket.DefaultMaxData, out QuorumPacketView packet))
                throw new ViolationException("wire", $"{server} sends a malformed packet");
            Sent(server, end.Wire.Packets, packet);
            rest = rest[packet.Length..];
        }
    }

    /// <summary>Checks the next chunk that a leader sends to synchronize a learner: either packets, or SNAP and snapshot bytes.</summary>
    public void TransferSent(SimulatedServer server, PeerEnd end)
    {
        if (end.Transfer is HistoryPiece)
        {
            PacketsSent(server, end);
            return;
        }

        if (end.Wire.Packets.IsInSnapshot)
            return;
        end.Wire.Packets.IsInSnapshot = true;
        QuorumPacketReader.TryRead(end.Link.Output.WrittenSpan, QuorumPacket.DefaultMaxData, out QuorumPacketView packet);
        Sent(server, end.Wire.Packets, packet);
    }

    private static string Name(QuorumPacketType type) => type switch
    {
        QuorumPacketType.Proposal => nameof(QuorumPacketType.Proposal),
        QuorumPacketType.Commit => nameof(QuorumPacketType.Commit),
        QuorumPacketType.Ack => nameof(QuorumPacketType.Ack),
        _ => type.ToString(),
    };

    private void Sent(SimulatedServer server, SentPackets sent, in QuorumPacketView packet)
    {
        switch (packet.Type)
        {
            case QuorumPacketType.AckEpoch:
                SentPromise(server, sent, packet);
                break;
            case QuorumPacketType.LeaderInfo:
                if (server.DurableEpoch(EpochFiles.AcceptedName) < packet.Zxid.Epoch)
                    throw new ViolationException("Z2", $"{server} proposes epoch {packet.Zxid.Epoch}, which it has not accepted itself");
                sent.Epoch = packet.Zxid.Epoch;
                break;
            case QuorumPacketType.Ack:
                SentAck(server, sent, packet.Zxid);
                break;
            case QuorumPacketType.Diff:
                cluster.Probes.Hit("sync-diff");
                sent.Given = sent.LearnerLast;
                break;
            case QuorumPacketType.Truncate:
                cluster.Probes.Hit("sync-trunc");
                sent.Given = packet.Zxid;
                sent.CutAt = packet.Zxid;
                break;
            case QuorumPacketType.Snapshot:
                cluster.Probes.Hit("sync-snap");
                sent.Given = packet.Zxid;
                break;
            case QuorumPacketType.Proposal:
                if (!History.IsSuccessor(sent.Given, packet.Zxid))
                    throw new ViolationException("Z8", $"{server}: {packet.Zxid} follows {sent.Given} on a link");
                sent.Given = packet.Zxid;
                sent.Open.Enqueue(packet.Zxid);
                break;
            case QuorumPacketType.Commit or QuorumPacketType.CommitAndActivate:
                SentCommit(server, sent, packet.Zxid);
                break;
            case QuorumPacketType.Inform or QuorumPacketType.InformAndActivate:
                if (!History.IsSuccessor(sent.Given, packet.Zxid))
                    throw new ViolationException("Z8", $"{server}: INFORM {packet.Zxid} follows {sent.Given} on a link");
                sent.Given = packet.Zxid;
                MustBeOnQuorum(server, sent, packet.Zxid);
                if (server.Sid != cluster.Leader?.Sid)
                    cluster.Probes.Hit("inform-by-follower");
                break;
            case QuorumPacketType.NewLeader:
                if (sent.Open.Count > 0)
                    throw new ViolationException("Z8", $"{server}: NEWLEADER before {sent.Open.Peek()} is committed on the link");
                sent.IsNewLeaderSent = true;
                sent.History = sent.Given;
                if (sent.CutAt is { } cut)
                    cluster.Probes.Hit(sent.History > cut ? "sync-trunc-diff" : "sync-trunc-alone");
                break;
            default:
                break;
        }
    }

    private void SentPromise(SimulatedServer server, SentPackets sent, in QuorumPacketView packet)
    {
        bool abstains = packet.Zxid == Vote.Untrusted && server.AwaitsHistories;
        if (!abstains && packet.Zxid != ReportableZxid(server) && (packet.Zxid != Zxid.Zero || server.HasLostData))
            throw new ViolationException("Z4", $"{server} reports {packet.Zxid}, which does not match its disk");
        if (server.DurableEpoch(EpochFiles.AcceptedName) != sent.Epoch)
            throw new ViolationException("Z2", $"{server} promises epoch {sent.Epoch}, which is not durable");
        sent.LearnerLast = packet.Zxid;
        server.Record.Promised = sent.Epoch;
        EpochPromise promise = packet.ReadData<EpochPromise>();
        if (promise == EpochPromise.MadeBefore)
            cluster.Probes.Hit("epoch-promised-before");
        else if (promise.CurrentEpoch != server.DurableEpoch(EpochFiles.CurrentName))
            throw new ViolationException("Z2", $"{server} reports current epoch {promise.CurrentEpoch}, which does not match its disk");
        else if (!_promises.Add((server.Sid, sent.Epoch)))
            throw new ViolationException("Z3", $"{server} promises epoch {sent.Epoch} twice");
    }

    private void SentAck(SimulatedServer server, SentPackets sent, Zxid zxid)
    {
        if (server.Condition.IsSetAside && server.Condition.IsDamaged)
            throw new ViolationException("I4", $"{server} acknowledges {zxid} before it has replaced its damaged files");
        if (server.Record.Promised > sent.Epoch)
            throw new ViolationException("Z3", $"{server} acknowledges {zxid} of epoch {sent.Epoch} after promising {server.Record.Promised}");
        if (zxid.Counter == 0)
        {
            if (zxid.Epoch != sent.Epoch || server.DurableEpoch(EpochFiles.CurrentName) != sent.Epoch)
                throw new ViolationException("Z4", $"{server} acknowledges NEWLEADER before epoch {sent.Epoch} is durable");
            if (!server.Shadow.IsDurableUpTo(sent.History))
                throw new ViolationException("Z4", $"{server} acknowledges a history up to {sent.History}, which is not durable");
            sent.IsHistoryAcknowledged = true;
            return;
        }

        if (!sent.IsHistoryAcknowledged)
            throw new ViolationException("Z4", $"{server}: the first acknowledgement is {zxid}");
        if (!server.Shadow.IsDurableUpTo(zxid))
            throw new ViolationException("Z4", $"{server} acknowledges {zxid}, which is not durable");
    }

    private void SentCommit(SimulatedServer server, SentPackets sent, Zxid zxid)
    {
        if (!sent.Open.TryDequeue(out Zxid next) || next != zxid)
            throw new ViolationException("Z8", $"{server}: COMMIT {zxid} instead of {next}");
        if (sent.IsNewLeaderSent && zxid.Epoch == sent.Epoch)
            MustBeOnQuorum(server, sent, zxid);
    }

    private void MustBeOnQuorum(SimulatedServer server, SentPackets sent, Zxid zxid)
    {
        int index = server.Shadow.CountUpTo(zxid) - 1;
        if (index >= 0 && !cluster.Rules.Members.IsCommittable(server, server.Shadow.Entries[index], sent.Epoch))
            throw new ViolationException("Z5", $"{server}: {zxid} is committed but not durable on a quorum: {cluster.Describe()}");
    }
}
