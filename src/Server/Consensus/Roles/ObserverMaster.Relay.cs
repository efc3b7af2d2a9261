using Coordination.Protocol;
using Coordination.Server.Consensus.Leading;

namespace Coordination.Server.Consensus.Roles;

/// <content>Routes requests and replies between the observers and the leader.</content>
internal sealed partial class ObserverMaster
{
    // The sender of each unanswered sync, in order. Null is this server.
    private readonly Queue<LearnerProgress?> _syncs = new();

    // The senders of revalidations, per session. The leader answers for a live session at once, but consults a quorum before a rejection.
    private readonly Dictionary<long, Queue<LearnerProgress?>> _revalidations = [];
    private bool _refusesWrites;

    /// <summary>
    /// Records a forwarded request, so that the reply to a <c>sync</c> can be routed. The link is null for a local client.
    /// </summary>
    public void Forwarded(OpCode type, PeerLink? link)
    {
        if (type != OpCode.Sync)
            return;

        _syncs.Enqueue(link?.Learner);
        if (link?.Learner is { } observer)
            observer.WaitingSyncs++;
    }

    /// <summary>Records a forwarded revalidation. The link is null for a local client.</summary>
    public void Revalidating(long session, PeerLink? link)
    {
        if (!_revalidations.TryGetValue(session, out Queue<LearnerProgress?>? senders))
            _revalidations.Add(session, senders = new Queue<LearnerProgress?>());
        senders.Enqueue(link?.Learner);
    }

    /// <summary>Passes a packet from the leader to the observers that it concerns.</summary>
    /// <returns>False if this server must handle the packet too.</returns>
    public bool TryPassOn(in QuorumPacketView packet)
    {
        switch (packet.Type)
        {
            case QuorumPacketType.Ping:
                PingSoon();
                return false;
            case QuorumPacketType.Sync:
                return TryAnswerSync();
            case QuorumPacketType.Revalidate:
                return TryAnswerRevalidation(packet);
            case OwnPackets.HandOver:
                long successor = packet.ReadData<ActivationHeader>().DesignatedLeader;
                Inform();
                _observers.AnnounceSuccessor(successor);
                return false;
            case OwnPackets.RefuseWrites or OwnPackets.TakeWrites:
                _refusesWrites = packet.Type == OwnPackets.RefuseWrites;
                for (int i = _observers.Count - 1; i >= 0; i--)
                    SendDiskPolicy(_observers[i]);
                return false;
            default:
                return false;
        }
    }

    private bool TryAnswerSync()
    {
        if (!_syncs.TryDequeue(out LearnerProgress? observer) || observer is null)
            return false;

        observer.WaitingSyncs--;
        Inform();
        if (!observer.Link.IsOver)
            _master.AnswerSync(observer);
        return true;
    }

    private bool TryAnswerRevalidation(in QuorumPacketView packet)
    {
        RevalidateResponse response = packet.ReadData<RevalidateResponse>();
        if (!_revalidations.TryGetValue(response.SessionId, out Queue<LearnerProgress?>? senders))
            return false;

        LearnerProgress? observer = senders.Dequeue();
        if (senders.Count == 0)
            _revalidations.Remove(response.SessionId);
        if (observer is null)
            return false;

        Inform();
        peer.Outbox.AnswerRevalidation(observer.Link, response);
        return true;
    }

    private void SendDiskPolicy(LearnerProgress observer) => _master.SendDiskPolicy(observer, _refusesWrites, pausesFullDisks: !_refusesWrites);
}
