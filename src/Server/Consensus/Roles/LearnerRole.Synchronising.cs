using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Consensus.Roles;

/// <content>The learner's side of the synchronization phase.</content>
internal abstract partial class LearnerRole
{
    public override void SnapshotLoaded(PeerLink link, in IdentityView identity)
    {
        if (link != Link || !_receiver.IsSnapshot || Refuses(_check.CheckTree(identity)))
            return;

        _receiver.SnapshotLoaded();
        RestartDeadline();
        SaveEpochWhenComplete();
    }

    public override void Truncated()
    {
        _receiver.Truncated();
        SaveEpochWhenComplete();
    }

    public override void TruncationFailed()
    {
        Peer.SnapshotWantedIn = _epoch;
        Lose("cannot truncate the log at the requested zxid; requesting a snapshot instead");
    }

    private void BeginSynchronization(in QuorumPacketView packet)
    {
        Stage = LearningStage.Synchronising;

        // The transport times a snapshot until its first bytes arrive.
        if (!Fails(_receiver.Begin(Link!, packet)) && _receiver.IsSnapshot)
            _deadline = long.MaxValue;
    }

    private void ReceiveHistory(in QuorumPacketView packet)
    {
        switch (packet.Type)
        {
            case QuorumPacketType.NewLeader when Stage == LearningStage.Synchronising:
                if (packet.Zxid != Zxid.Create(_epoch, 0))
                    Violate($"received NEWLEADER for {packet.Zxid}, but the agreed epoch is {_epoch}");
                else if (!Fails(_receiver.ReceiveNewLeader(packet)))
                    SaveEpochWhenComplete();
                break;
            case QuorumPacketType.UpToDate when Stage == LearningStage.AwaitingUpToDate:
                BeginService();
                break;
            case QuorumPacketType.UpToDate or QuorumPacketType.NewLeader:
                Violate($"unexpected {packet.Type} packet in stage {Stage}");
                break;
            default:
                if (!Fails(_receiver.Receive(packet)) && Stage == LearningStage.AwaitingUpToDate)
                    _receiver.TakeLaterCommits();
                break;
        }
    }

    /// <summary>
    /// Saves the current epoch after the history. NEWLEADER is acknowledged only when both are on disk, and nothing is acknowledged before
    /// it (ZOOKEEPER-3911, 4643, 4646, 4785).
    /// </summary>
    private void SaveEpochWhenComplete()
    {
        if (!_receiver.TryComplete())
            return;

        Stage = LearningStage.SavingHistory;
        RestartDeadline();
        Peer.Epochs.Save(Math.Max(Peer.Epochs.Accepted, _epoch), _epoch);
    }

    private void BeginService()
    {
        Stage = LearningStage.Serving;
        Acknowledge(Zxid.Create(_epoch, 0));
        _receiver.Finish();
        Peer.SnapshotWantedIn = 0;
        Peer.Masters.Succeed();
        Peer.Election.Establish(_epoch);
        _configurations.ActivateAnnounced();
        RestartDeadline();
        if (Peer.IsDiskFull)
            ReportDisk();
        Peer.SetStatus(new PeerStatus(State, _leader, _epoch, true, Peer.History.Committed, _leaderIsOwn, Master: _master));
        Follow(_receiver.DesignatedLeader ?? _leader, "the configuration changed during synchronization");
    }

    /// <summary>Leaves the leader if a step of synchronization has failed.</summary>
    private bool Fails((SyncFailure Kind, string Reason)? failure)
    {
        if (failure is not { } found)
            return false;

        if (found.Kind == SyncFailure.Violation)
            Violate(found.Reason);
        else if (found.Kind == SyncFailure.Refused)
            Refuses(found.Reason);
        else
            Lose(found.Reason);
        return true;
    }

    /// <summary>Leaves the leader if a check of its history has returned a reason.</summary>
    private bool Refuses(string? reason, bool notifiesLeader = false)
    {
        if (reason is null)
            return false;

        if (notifiesLeader || _isExtended)
            IntegrityPackets.Send(Peer.Outbox, Link!, IntegrityPackets.StaysOut, Peer.History.Agreed);
        Peer.Attempts.RefuseLeader(Peer.Now);
        Lose(reason);
        return true;
    }
}
