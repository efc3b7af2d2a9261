using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Consensus.Leading;

namespace Coordination.Server.Consensus.Roles;

/// <summary>
/// Serves observers on a follower (<c>observerMasterPort</c>). To them it acts as an established leader: it synchronizes them with the
/// committed history, sends them each commit, and relays their requests to the leader.
/// </summary>
internal sealed class ObserverMaster(PeerContext context, History history, Membership membership)
{
    private readonly LearnerSet _observers = new(context, membership);
    private readonly LearnerMaster _master = new(context, history, membership);
    private Zxid _informedUpTo;
    private long _nextPingAt = long.MaxValue;

    // The sender of each unanswered sync request, in order. Null means a client of this server.
    private readonly Queue<LearnerProgress?> _syncs = new();

    // The senders of pending revalidations. They are queued per session, because the leader's responses can arrive out of order.
    private readonly Dictionary<long, Queue<LearnerProgress?>> _revalidations = [];
    private bool _refusesWrites;

    public long NextTickAt => _nextPingAt;

    public int Count => _observers.Count;

    public int SyncedCount => _observers.All.Count(static observer => observer.Stage >= LearnerStage.Synchronized);

    public IReadOnlyList<LearnerProgress> Observers => _observers.All;

    public void Arrived(PeerLink link)
    {
        LearnerProgress observer = link.Learner!;
        _master.Epoch = context.Status.Epoch;
        _observers.DropPrevious(link.Sid);
        if (FindReasonToReject(observer) is { } reason)
        {
            context.Close(link, LinkCloseReason.Refused, reason);
            return;
        }

        // Do not advance _informedUpTo while other observers are connected, because they may not have the latest commits yet.
        if (_observers.Count == 0)
            _informedUpTo = history.Committed;
        _observers.Add(observer);
        bool hasExtensions = observer.IsOwn && context.Status.LeaderIsCoordination;
        _master.ProposeEpoch(observer, hasExtensions ? Math.Min(observer.SharedVersion, context.Status.SharedVersion) : LearnerInfo.ApacheVersion);
        if (_nextPingAt == long.MaxValue)
            PingSoon();
    }

    public bool Lost(PeerLink link) => _observers.Remove(link);

    public void Leave() => _observers.Close();

    public void Receive(PeerLink link, in QuorumPacketView packet)
    {
        if (_observers.Find(link) is not { } observer)
            return;

        observer.LastReceivedAt = context.Now;
        switch (packet.Type)
        {
            case QuorumPacketType.AckEpoch when observer.Stage == LearnerStage.AwaitingPromise:
                observer.Last = packet.Zxid;
                Plan(observer);
                break;
            case QuorumPacketType.Ack when observer.Stage == LearnerStage.AwaitingHistoryAck:
                if (packet.Zxid != Zxid.Create(_master.Epoch, 0))
                    break;
                _master.Activate(observer);
                SendDiskPolicy(observer);
                break;
            case QuorumPacketType.Ack when observer.Stage >= LearnerStage.AwaitingPlan:
                // Ignore the ACK of UPTODATE and the ACKs from Apache's log thread. An observer is not part of any quorum.
                break;
            case QuorumPacketType.Ping when observer.Stage == LearnerStage.Active:
                if (packet.Data.Length > 0)
                    context.Events.Touched(link, packet.Data);
                break;
            case QuorumPacketType.Request or QuorumPacketType.Revalidate when observer.Stage == LearnerStage.Active:
                if (!_master.TryTake(observer, packet))
                    Drop(observer, LinkCloseReason.TooSlow,
                        Invariant($"{observer.HeldBytes} bytes of its requests are queued after a sync request, which exceeds the limit"));
                else if (observer.HeldBytes > 0)
                    LimitBacklog();
                break;
            case ExtensionPackets.DiskFull or ExtensionPackets.DiskHasSpace when observer is { Stage: >= LearnerStage.AwaitingPromise, IsOwn: true }:
                observer.HasFullDisk = packet.Type == ExtensionPackets.DiskFull;
                SendDiskPolicy(observer);
                break;
            case IntegrityPackets.RefusesHistory when observer.IsOwn:
                Drop(observer, LinkCloseReason.Refused, "it keeps its own data instead of taking this server's");
                break;
            default:
                Drop(observer, LinkCloseReason.Violation, $"unexpected {packet.Type} packet from an observer in stage {observer.Stage}");
                break;
        }
    }

    public void HistoryLocated(PeerLink link, Zxid? start)
    {
        if (_observers.Find(link) is { Stage: LearnerStage.Transferring } observer)
            Plan(observer, new LocatedHistory(start));
    }

    public void TransferDone(PeerLink link, Zxid upTo)
    {
        if (_observers.Find(link) is not { Stage: LearnerStage.Transferring } observer)
            return;

        observer.LastReceivedAt = context.Now;
        observer.SentTo = upTo;
        _master.Continue(observer, history.Committed);
    }

    public void Tick()
    {
        if (context.Now < _nextPingAt)
            return;

        _nextPingAt = long.MaxValue;
        for (int i = _observers.Count - 1; i >= 0; i--)
        {
            LearnerProgress observer = _observers[i];
            if (_master.FindReasonToDrop(observer) is { } reason)
                Drop(observer, LinkCloseReason.TooSlow, reason);
            else if (observer.Stage == LearnerStage.Active)
                _master.Write(observer, QuorumPacketType.Ping, history.Committed);
        }

        LimitBacklog();
        PlanWaiting();
    }

    /// <summary>
    /// Sends the new commits to the observers. Call this before relaying any other packet from the leader. Also call it in every event loop
    /// iteration, because committed entries may afterward be evicted from the in-memory history.
    /// </summary>
    /// <param name="activation">Names the next leader, if the last committed entry is a reconfiguration.</param>
    public void Inform(ActivationHeader? activation = null)
    {
        Zxid committed = history.Committed;
        if (_observers.Count == 0 || committed == _informedUpTo)
            return;

        long first = history.FindAfter(_informedUpTo);
        long end = history.FindAfter(committed);
        _informedUpTo = committed;
        foreach (LearnerProgress observer in _observers)
        {
            if (observer.IsLive)
                _master.WriteCommits(observer, first, end, activation);
        }

        LimitBacklog();
        PlanWaiting();
    }

    /// <summary>
    /// Schedules a ping to the observers halfway between two of the leader's pings. Their replies list their active sessions, which this
    /// follower then includes in its next ping reply to the leader.
    /// </summary>
    private void PingSoon()
    {
        if (_observers.Count > 0 && _nextPingAt == long.MaxValue)
            _nextPingAt = context.Now + Math.Max(1, context.Options.Tick / 4);
    }

    /// <summary>
    /// Starts synchronizing an observer. An observer that is ahead of this server in the current epoch got those committed entries from
    /// another master, so it waits until this server catches up. If the observer's extra entries are from an earlier epoch, they were never
    /// committed and are discarded.
    /// </summary>
    private void Plan(LearnerProgress observer, LocatedHistory? files = null)
    {
        observer.Stage = LearnerStage.AwaitingPlan;
        if (observer.HasFullDisk && !_refusesWrites)
        {
            _master.Write(observer, ExtensionPackets.SuspendLearner, QuorumPacketWriter.NoZxid);
            Drop(observer, LinkCloseReason.Refused, "its disk is nearly full, and the ensemble does not need observers for a quorum");
            return;
        }

        // Wait if the total backlog is already large. Many observers can arrive at once when another follower fails.
        if (_master.Backlog.MustDeferSynchronization(observer, _observers))
            return;

        // An Apache zxid with counter 0 marks the start of an epoch. It is not an entry, so waiting for its commit might never end.
        Zxid committed = history.Committed;
        if (observer.Last > committed && observer.Last == Zxid.Create(_master.Epoch, 0))
            observer.Last = committed;

        // If the observer's history ends after this server's, TryPlan can ask for an empty entry to be proposed first. A follower cannot
        // propose, so the observer then waits for the next commit instead.
        if (observer.Last <= committed || observer.Last.Epoch < _master.Epoch)
            _master.TryPlan(observer, committed, files);
    }

    private void PlanWaiting()
    {
        // Iterate backward, because Plan can remove an observer from the list.
        for (int i = _observers.Count - 1; i >= 0; i--)
        {
            if (_observers[i].Stage == LearnerStage.AwaitingPlan)
                Plan(_observers[i]);
        }
    }

    private void LimitBacklog()
    {
        while (_master.Backlog.FindExcessive(_observers) is { } slowest)
            Drop(slowest, LinkCloseReason.TooSlow,
                Invariant($"it has the largest backlog ({slowest.WaitingBytes} bytes), and the total for observers exceeds the limit"));
    }

    private string? FindReasonToReject(LearnerProgress observer)
    {
        if (!observer.IsObserver)
            return "it connected as a follower, but this port serves only observers";
        if (observer.AcceptedEpoch > _master.Epoch)
            return Invariant($"it has accepted epoch {observer.AcceptedEpoch}, but this server is in epoch {_master.Epoch}");
        return _observers.Count >= context.Options.MaxObservers ? $"the limit of {_observers.Count} observers is reached" : null;
    }

    private void Drop(LearnerProgress observer, LinkCloseReason reason, string detail)
    {
        _observers.Drop(observer, reason, detail);

        // Release the backlog now. If the observer does not read, the backlog would stay in memory until the connection closes.
        if (reason == LinkCloseReason.TooSlow)
            observer.Link.Output.Shrink(1024);
    }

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
    public bool TryRelay(in QuorumPacketView packet)
    {
        switch (packet.Type)
        {
            case QuorumPacketType.Ping:
                PingSoon();
                return false;
            case QuorumPacketType.Sync:
                return TryRespondToSync();
            case QuorumPacketType.Revalidate:
                return TryRespondToRevalidation(packet);
            case ExtensionPackets.LeadershipTransfer:
                long successor = packet.ReadData<ActivationHeader>().DesignatedLeader;
                Inform();
                _observers.AnnounceSuccessor(successor);
                return false;
            case ExtensionPackets.RefuseWrites or ExtensionPackets.AcceptWrites:
                _refusesWrites = packet.Type == ExtensionPackets.RefuseWrites;
                for (int i = _observers.Count - 1; i >= 0; i--)
                    SendDiskPolicy(_observers[i]);
                return false;
            default:
                return false;
        }
    }

    private bool TryRespondToSync()
    {
        if (!_syncs.TryDequeue(out LearnerProgress? observer) || observer is null)
            return false;

        observer.WaitingSyncs--;
        Inform();
        if (!observer.Link.IsClosed)
            _master.RespondToSync(observer);
        return true;
    }

    private bool TryRespondToRevalidation(in QuorumPacketView packet)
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
        context.Outbox.RespondToRevalidation(observer.Link, response);
        return true;
    }

    private void SendDiskPolicy(LearnerProgress observer) => _master.SendDiskPolicy(observer, _refusesWrites, pausesFullDisks: !_refusesWrites);
}
