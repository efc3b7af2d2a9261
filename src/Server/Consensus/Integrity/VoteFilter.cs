using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>Keeps votes from and for members with the wrong history out of the election.</summary>
internal sealed class VoteFilter(
    PeerContext context, History history, Membership membership, HistoryGuard guard, LeaderElection election, MemberListGuard lists,
    RestoreJoin join)
{
    private const int ResponseInterval = 1000;
    private const int MaxUnanswered = 64;

    // In milliseconds. A new member normally finds the leader, or the candidate with history, much sooner.
    private const int BootstrapDelayBeforeWarning = 1000;

    // Servers of another ensemble that count this member as a voter. They must learn that this ensemble serves here.
    private readonly SortedSet<long> _unanswered = [];

    // Voters with the data of another ensemble, and when each may be answered again.
    private readonly Dictionary<long, long> _foreign = [];

    // The end of each voter's history that was found to lack committed transactions.
    private readonly Dictionary<long, Zxid> _lacking = [];

    // The current epoch with which each voter last voted for itself.
    private readonly Dictionary<long, long> _epochs = [];

    /// <inheritdoc cref="RestoreJoin"/>
    public RestoreJoin Join => join;

    /// <summary>Adds this member's identity to a notification. Apache ZooKeeper and release 0.1.0 ignore it.</summary>
    public ElectionNotification Stamp(in ElectionNotification notification)
    {
        if (context.Options.ProtocolVersion < LearnerInfo.ExtendedVersion)
            return notification;

        // Without a vote, only the epoch shows empty members that this one has history, and a former standalone server is in epoch 0.
        bool hidesHistory = notification.Zxid == Vote.Untrusted && notification.PeerEpoch == 0
            && (guard.IsSuspect || history.Agreed > Zxid.Zero);
        return notification with { Extension = guard.Identity.Format(), PeerEpoch = hidesHistory ? 1 : notification.PeerEpoch };
    }

    /// <summary>Whether a notification may be counted and answered as usual.</summary>
    public bool Admits(long sid, in ElectionNotification notification)
    {
        bool isLooking = notification.State == PeerState.Looking;
        if (guard.IsForeign(sid, IdentityView.Parse(notification.Extension)))
        {
            Refuse(sid, notification);
            lists.HandleForeign(sid, hasLeader: !isLooking);
            return false;
        }

        _foreign.Remove(sid);
        join.Observe(sid, notification);
        if (isLooking && notification.Leader == sid && membership.IsVoter(sid))
            _epochs[sid] = notification.Zxid == Vote.Untrusted ? 0 : notification.PeerEpoch;

        // A member without data repeats any vote. It still needs an answer once there is a leader.
        return !isLooking || election.State != PeerState.Looking || !IsUnfit(notification.Leader, notification.Zxid);
    }

    /// <summary>Reports any condition that prevents this member from electing a leader.</summary>
    /// <param name="waited">The time in the current role, in milliseconds.</param>
    public void ReportObstacles(long waited)
    {
        if (election.Refused is { } refused)
        {
            election.Refused = null;
            string missing = $"the candidate lacks committed transactions up to {history.Agreed}";
            context.Report(PeerTraceKind.VoteRefused, refused, $"{missing}. This member waits for a server that has them");
        }

        if (waited >= BootstrapDelayBeforeWarning && election.Awaited is { } holder)
            context.Report(PeerTraceKind.HistoryElsewhere, holder, "it has history, and this member has none");
        if (waited >= BootstrapDelayBeforeWarning && join.IsWaiting)
            context.Report(PeerTraceKind.AwaitsRestoredMember, context.Options.Sid, "it has not heard the restored member");

        if (election.Missing is { } silent)
        {
            election.Missing = null;
            context.Note(PeerTraceKind.NoQuorum, -1,
                $"no response from {PeerTrace.NameServers(silent)} for {context.Options.ElectionTimeout} ms");
        }
    }

    /// <summary>Answers the unlisted servers of another ensemble, once this member has a leader.</summary>
    public void RespondToOtherEnsemble()
    {
        if (_unanswered.Count == 0 || election.State == PeerState.Looking)
            return;

        foreach (long sid in _unanswered)
            election.Announce(sid);
        _unanswered.Clear();
    }

    /// <summary>Ignores votes for the election winner until its history changes.</summary>
    public void IgnoreVotesFor(in Vote winner) => _lacking[winner.Leader] = winner.Zxid;

    /// <summary>
    /// The current epoch with which a voter last voted for itself; 0 if it has sent no such vote or has no trusted history.
    /// </summary>
    public long EpochOf(long sid) => _epochs.GetValueOrDefault(sid);

    private bool IsUnfit(long candidate, Zxid last) =>
        _foreign.ContainsKey(candidate) || (_lacking.TryGetValue(candidate, out Zxid lacking) && lacking == last);

    private bool ListsThisVoter(in ElectionNotification notification) =>
        notification.Configuration is { } text && LeaderElection.Read(text)?.Find(context.Options.Sid) is { IsParticipant: true };

    // The answer lets the other side report the mismatch too. The interval stops two members from answering each other forever.
    private void Refuse(long sid, in ElectionNotification notification)
    {
        bool isLooking = notification.State == PeerState.Looking;
        if (membership.LastSeen.Find(sid) is null && !membership.IsVoter(sid))
        {
            // A sender that lists this member does not reply to the answer.
            if (context.Options.StoresMembers && _unanswered.Count < MaxUnanswered && (isLooking || ListsThisVoter(notification)))
                _unanswered.Add(sid);
            return;
        }

        // If the other ensemble has a leader and this member has none, this member is the one that is kept out.
        if (!isLooking && !context.Status.IsEstablished)
            guard.Set(HistoryTraits.KeptOut, isSet: true);
        election.SetReachable(sid, isReachable: false, context.Now);
        _foreign.TryAdd(sid, 0);
        if (!isLooking || context.Now < _foreign[sid])
            return;

        _foreign[sid] = context.Now + ResponseInterval;
        election.Outbox.Add(new OutgoingNotification(sid, ElectionResponse.To(election, sid)));
    }
}
