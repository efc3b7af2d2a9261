using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Consensus.Roles;

namespace Coordination.Server.Consensus;

/// <content>Election notifications and changes of role.</content>
internal sealed partial class ZabPeer
{
    // A first or second failure is common while members start or fail over, and needs no operator.
    private const int FailuresBeforeWarning = 3;

    /// <summary>Gives up this member's vote until a leader's snapshot has replaced its history.</summary>
    internal void GiveUpHistory() => IsTrusted = false;

    /// <summary>Resynchronizes from a snapshot, because this member's tree differs from a quorum's.</summary>
    internal void BecomeDiverged(string reason)
    {
        GiveUpHistory();
        Guard.Suspect(reason);
        Note(PeerTraceKind.Diverged, Options.Sid, reason);
        BecomeLooking("this member must resynchronize");
    }

    /// <summary>Leaves the current role and starts an election.</summary>
    internal void BecomeLooking(string reason)
    {
        Note(PeerTraceKind.RoleChanged, -1, reason);
        if (_role is LeadingRole or LearnerRole)
            EndAttempt(reason);
        Become(new LookingRole(this), -1);
    }

    /// <summary>Pauses until the disk has free space.</summary>
    internal void BecomeResting(string reason)
    {
        Note(PeerTraceKind.RoleChanged, -1, reason);
        Become(new RestingRole(this), -1);
    }

    /// <summary>Takes a role under the successor that the last leader named, without an election.</summary>
    /// <param name="leader">The successor.</param>
    /// <param name="reason">The text for the log.</param>
    /// <param name="isOrderly">See <see cref="PeerStatus.IsOrderly"/>.</param>
    internal void BecomeAppointed(long leader, string reason, bool isOrderly = false)
    {
        PeerState state = IsObserver ? PeerState.Observing : leader == Options.Sid ? PeerState.Leading : PeerState.Following;
        Note(PeerTraceKind.RoleChanged, leader, reason);
        var outcome = new ElectionOutcome(state, new Vote(leader, History.Last, Epochs.Current, Election.Round));
        Become(new LookingRole(this, outcome), -1, isOrderly);
    }

    /// <summary>Handles an election notification.</summary>
    public void Receive(long sid, in ElectionNotification notification)
    {
        if (!Lists.Admits(sid, notification) || !Votes.Admits(sid, notification))
        {
            // The sender may still change its vote to this server, but only if this server is a candidate.
            Election.NoteSender(sid, Now);
            AdvanceElection();
            return;
        }

        SizeLimit.Identify(sid, notification);
        if (Membership.IsVoter(sid) && sid != Options.Sid)
            Heartbeats.Hear(sid, notification, Now);
        (_role as RestingRole)?.Hear(sid, notification);
        (_role as LearnerRole)?.Hear(sid, notification);
        if (_role is LookingRole looking)
            looking.Receive(sid, notification);
        else
            Election.Receive(sid, notification, Now);
        if (_role is LeadingRole leading)
            leading.Hear(sid, notification);
        AdvanceElection();
    }

    /// <summary>Starts an election with a vote for the durable history.</summary>
    internal void BeginElection() => Election.Begin(
        new(Membership.ToElectorate(), IsObserver, ReportedLast, Epochs.Current, History.Agreed) { OnlyVotes = Votes.Join.IsPending }, Now);

    /// <summary>Whether this server is an observer, by its own setting or by the committed member list.</summary>
    internal bool IsObserver => Options.IsObserver || Membership.Committed.Find(Options.Sid) is { IsParticipant: false };

    private void EndAttempt(string reason)
    {
        if (_role is LeadingRole && !Status.IsEstablished)
            Election.FailToLead();
        Attempts.End(Status.IsEstablished, Now);
        if (Attempts.Failures >= FailuresBeforeWarning)
            Note(PeerTraceKind.CannotFollow, Status.Leader, $"{Attempts.Failures} attempts in a row have failed ({reason})");
    }

    private void Become(Role next, long leader, bool isOrderly = false)
    {
        _role.Leave();
        (_role, _roleSince) = (next, Now);
        SetStatus(new PeerStatus(next.State, leader, 0, false, default, IsOrderly: isOrderly, IsResting: next is RestingRole));
        next.Enter();
        if (next is not LookingRole)
            Admission.RoleChanged(next);
    }

    /// <summary>Takes the role that the election has decided, if any, and sends the election's notifications.</summary>
    private void AdvanceElection()
    {
        if (!IsTrusted && _role is LookingRole { IsElecting: true } && Election.Outcome is null && Lists.IsEnsembleNew)
        {
            IsTrusted = true;
            BeginElection();
        }

        while (_role is LookingRole { IsElecting: true } && Election.Outcome is { } outcome)
        {
            if (outcome.State != PeerState.Looking)
            {
                Take(outcome);
                break;
            }

            if (outcome.NewConfiguration is { } newer)
                Activate(newer);
            BeginElection();
        }

        Votes.ReportObstacles(Now - _roleSince);
        Votes.AnswerOtherEnsemble();
        foreach (OutgoingNotification outgoing in Election.Outbox)
            Outbox.Network.Add(new NetworkOrder(NetworkOrderKind.Notify, outgoing.To, Votes.Stamp(outgoing.Notification)));
        Election.Outbox.Clear();
    }

    /// <summary>Names servers in a message: "server 2" or "servers 2, 3".</summary>
    internal static string NameServers(long[] ids) => $"{(ids.Length == 1 ? "server" : "servers")} {string.Join(", ", ids)}";

    private void Take(ElectionOutcome outcome)
    {
        long leader = outcome.Vote.Leader;
        Attempts.Begin(leader, Now);
        Statistics.ElectionTime.Add(Now - _roleSince);

        // The host repeats each link's last notification as a heartbeat while the event loop is busy, so it must show the new role.
        // It also repeats it to a voter that returns without its disk, which must not take this member for an empty one.
        foreach (long voter in Election.Electorate.Voters)
        {
            if (voter != Options.Sid && !IsObserver && (Options.StoresMembers || Heartbeats.WantsAnnouncements(voter)))
                Election.Announce(voter);
        }

        Note(PeerTraceKind.RoleChanged, leader, $"{outcome.State}, local history ends at {History.Last}");
        Become(
            outcome.State switch
            {
                PeerState.Leading => new LeadingRole(this),
                PeerState.Following => new FollowingRole(this, leader),
                _ => new ObservingRole(this, leader),
            },
            leader);
    }
}
