using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Consensus.Roles;

namespace Coordination.Server.Consensus;

/// <content>Inputs from the host: time, connections, packets and completed disk orders.</content>
internal sealed partial class ZabPeer
{
    private bool _isStarted;

    /// <summary>Starts a loop iteration at a time in monotonic milliseconds.</summary>
    public void BeginTurn(long now)
    {
        Now = now;
        if (_isStarted)
            return;

        (_isStarted, _roleSince) = (true, now);
        _role.Enter();
        AdvanceElection();
    }

    /// <summary>Commits and sends what follows from the iteration's inputs. Call <see cref="TryDeliver"/> afterward.</summary>
    public void CompleteTurn()
    {
        _role.CompleteTurn();
        AdvanceElection();
    }

    /// <summary>Runs the timers that are due.</summary>
    public void Tick()
    {
        _role.Tick();
        AdvanceElection();
    }

    /// <summary>
    /// Replaces <see cref="Tick"/> after a pause of this server. The learners were not pinged during the pause, so neither they nor their
    /// sessions may be timed out yet.
    /// </summary>
    public void Awake() => (_role as LeadingRole)?.Awake();

    /// <summary>Reports whether the disk has reached its reserve.</summary>
    public void SetDiskFull(bool isFull)
    {
        FullDisks.Hear(Options.Sid, isFull);
        if (_role is LearnerRole learner)
            learner.ReportDisk();
        else if (_role is LeadingRole leading)
            leading.ApplyDiskPolicy();
        else if (_role is RestingRole && !isFull)
            BecomeLooking("the disk has enough free space again");
        AdvanceElection();
    }

    /// <summary>Reports whether a server's election port is reachable.</summary>
    public void SetReachable(long sid, bool isReachable)
    {
        Election.SetReachable(sid, isReachable, Now);
        if (!isReachable && _role is RestingRole resting)
            resting.Miss(sid);
        AdvanceElection();
    }

    /// <summary>Reports an incoming connection. Its first packet identifies the learner.</summary>
    public void LearnerArrived(PeerLink link)
    {
        InvariantException.Require(link.IsIncoming, "A learner's connection must be an incoming connection.");
        link.ArrivedAt = Now;
    }

    public void LeaderReached(PeerLink link) => _role.LeaderReached(link);

    public void LeaderUnreachable(long sid)
    {
        _role.LeaderUnreachable(sid);
        AdvanceElection();
    }

    public void Receive(PeerLink link, in QuorumPacketView packet)
    {
        if (link.IsOver)
            return;

        try
        {
            if (link is { IsIncoming: true, Learner: null })
                Admission.Receive(link, packet, _role);
            else
                _role.Receive(link, packet);
        }
        catch (JuteFormatException malformed)
        {
            Violation(link, $"malformed {packet.Type} packet: {malformed.Message}");
        }
        catch (QuorumConfigurationException unsupported) when (!link.IsIncoming)
        {
            // Apache can commit a configuration that is unsupported here. That leader would be found again at once and send the same, so
            // wait a tick.
            Attempts.NextElectionAt = Now + Options.Tick;
            Violation(link, $"malformed {packet.Type} packet: {unsupported.Message}");
        }

        AdvanceElection();
    }

    public void Lost(PeerLink link)
    {
        bool wasOver = link.IsOver;
        link.Close = link.IsOver ? link.Close : LinkCloseReason.RoleChanged;
        Admission.Forget(link);
        if (!wasOver)
            _role.Lost(link);
        AdvanceElection();
    }

    /// <summary>Reports that every entry up to a zxid is fsynced.</summary>
    public void Persisted(Zxid zxid)
    {
        History.Persist(zxid);
        _role.Persisted();
        AdvanceElection();
    }

    public void EpochsSaved(int accepted, int current)
    {
        Epochs.Saved(accepted, current);
        _role.EpochsSaved();
        AdvanceElection();
    }

    /// <summary>Reports that the log, the snapshots and the tree contain nothing after a zxid.</summary>
    public void Truncated(Zxid zxid)
    {
        _pendingDiskOrders--;
        History.Truncate(zxid);
        _role.Truncated();
        AdvanceElection();
    }

    /// <summary>Reports that the log does not contain the truncation point. Nothing has changed.</summary>
    public void TruncationFailed()
    {
        _pendingDiskOrders--;
        _role.TruncationFailed();
        AdvanceElection();
    }

    /// <summary>Reports that the received snapshot has durably replaced the tree and the log.</summary>
    public void SnapshotInstalled(Zxid zxid)
    {
        _pendingDiskOrders--;
        IsTrusted = true;
        Guard.Replaced(zxid);
        History.Reset(zxid);
        _role.Truncated();
        AdvanceElection();
    }

    /// <summary>
    /// Reports bytes that may be only part of a packet or a snapshot. They show that the peer is alive, but may have been sent long ago, so
    /// they only restart the timers for silence. A learner that does not serve yet sends only small packets, and must complete them.
    /// </summary>
    public void BytesArrived(PeerLink link)
    {
        if (link.Learner is { Stage: LearnerStage.Active } learner)
            learner.HeardAt = Now;
        else if (!link.IsOver)
            _role.BytesArrived(link);
    }

    /// <summary>Reports that an incoming snapshot is complete, and which ensemble it belongs to.</summary>
    public void SnapshotLoaded(PeerLink link, in IdentityView identity = default)
    {
        if (link.IsOver)
            return;

        _role.SnapshotLoaded(link, identity);
        AdvanceElection();
    }

    /// <summary>Reports the entry from which the log files can synchronize a learner, or null if a snapshot is better.</summary>
    public void HistoryLocated(PeerLink link, Zxid? start)
    {
        if (!link.IsOver)
            _role.HistoryLocated(link, start);
    }

    /// <summary>Reports that the entries up to a zxid were written to a learner's link.</summary>
    public void HistorySent(PeerLink link, Zxid upTo)
    {
        if (!link.IsOver)
            _role.TransferDone(link, upTo);
    }

    /// <summary>Reports that a snapshot as of a zxid was written to a learner's link.</summary>
    public void SnapshotSent(PeerLink link, Zxid zxid)
    {
        if (!link.IsOver)
            _role.TransferDone(link, zxid);
    }
}
