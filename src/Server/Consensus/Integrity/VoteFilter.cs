using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>Filters out votes from or for members of another ensemble, and votes for candidates that lack committed transactions.</summary>
internal sealed class VoteFilter(
    PeerContext context, History history, Membership membership, HistoryGuard guard, LeaderElection election, MemberListGuard lists,
    RestoreJoin join, ForeignExclusion exclusion)
{
    private const int ResponseInterval = 1000;
    private const int MaxUnanswered = 64;

    // How many milliseconds a member without data waits before it warns that it cannot elect a leader. It normally finds one much sooner.
    private const int BootstrapDelayBeforeWarning = 1000;

    // Servers of another ensemble that list this member as a voter, and must be notified that this ensemble now uses the address.
    private readonly SortedSet<long> _unanswered = [];

    // Voters with the data of another ensemble, and when each may be answered again.
    private readonly Dictionary<long, long> _foreign = [];

    // The last zxid of each voter whose history was found to lack committed transactions.
    private readonly Dictionary<long, Zxid> _lacking = [];

    // The epoch in each voter's latest vote for itself.
    private readonly Dictionary<long, long> _epochs = [];

    private readonly SortedSet<long> _heard = [];

    /// <inheritdoc cref="Candidacy.OnlyVotes"/>
    public bool OnlyVotes => join.IsPending || exclusion.IsActive;

    /// <summary>Adds the ensemble identity to an outgoing notification. Apache ZooKeeper ignores that field.</summary>
    public ElectionNotification Stamp(in ElectionNotification notification)
    {
        if (context.Options.ProtocolVersion < LearnerInfo.OwnVersion)
            return notification;

        // A member with untrusted history reports no zxid, so other members can tell that it has data only from a nonzero epoch. A former
        // standalone server has data in epoch 0, so report epoch 1 for it.
        bool hidesHistory = notification.Zxid == Vote.Untrusted && notification.PeerEpoch == 0
            && (guard.IsSuspect || history.Agreed > Zxid.Zero);
        return notification with
        {
            Extension = guard.Identity.Format(),
            PeerEpoch = hidesHistory ? 1 : notification.PeerEpoch,

            // An emptied member would adopt a foreign member list that has a higher version, and pass it on to its own ensemble.
            Configuration = exclusion.IsActive ? membership.Committed.WithVersion(0).ToString() : notification.Configuration,
        };
    }

    /// <summary>Whether the election should process a notification.</summary>
    /// <param name="isIdentified">Whether the sender is known to be at the host that the member list has for its id.</param>
    public bool Admits(long sid, in ElectionNotification notification, bool isIdentified)
    {
        bool isLooking = notification.State == PeerState.Looking;
        var identity = IdentityView.Parse(notification.Extension);
        exclusion.Observe(sid, identity);
        if (guard.IsForeign(sid, identity))
        {
            Refuse(sid, notification);
            if (isIdentified)
                lists.HandleForeign(sid, hasLeader: !isLooking);
            return false;
        }

        _foreign.Remove(sid);
        if (membership.IsVoter(sid))
            _heard.Add(sid);
        join.Observe(sid, notification);
        bool describesSender = notification.Leader == sid || notification.Leader == Vote.NoCandidate;
        if (isLooking && describesSender && membership.IsVoter(sid))
            _epochs[sid] = notification.Zxid == Vote.Untrusted ? 0 : notification.PeerEpoch;

        // A vote from before the exclusion would make this member a candidate again.
        if (notification.Leader == context.Options.Sid && exclusion.IsActive)
            return false;

        // Check the candidate too, because a member without data may pass on a vote for a foreign or incomplete history. Once this server
        // has a leader, admit the notification anyway, so that the sender gets a reply.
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

        if (waited >= BootstrapDelayBeforeWarning && election.AwaitedHistories is [var first, ..] voters)
            context.Report(PeerTraceKind.AwaitsHistories, first, PeerTrace.NameServers(voters));
        else if (waited >= BootstrapDelayBeforeWarning && election.Awaited is { } holder)
            context.Report(PeerTraceKind.HistoryElsewhere, holder, "it has history, and this member has none");
        if (waited >= BootstrapDelayBeforeWarning && join.IsWaiting)
            context.Report(PeerTraceKind.AwaitsRestoredMember, context.Options.Sid, "it has not heard the restored member");
        if (waited >= BootstrapDelayBeforeWarning && election.HasVote && exclusion.IsActive)
            context.Report(PeerTraceKind.ExcludedAsForeign, context.Options.Sid, "another ensemble has kept it out");

        if (election.Missing is { } silent)
        {
            election.Missing = null;
            context.Note(PeerTraceKind.NoQuorum, -1,
                Invariant($"no response from {PeerTrace.NameServers(silent)} for {context.Options.ElectionTimeout} ms"));
        }
    }

    /// <summary>Once this member has a leader, replies to the servers of another ensemble that are not in its member list.</summary>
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

    /// <summary>The epoch in a voter's latest vote for itself, or 0 if it has sent no such vote or its history is untrusted.</summary>
    public long EpochOf(long sid) => _epochs.GetValueOrDefault(sid);

    /// <summary>Whether a voter has sent a notification that did not show the data of another ensemble.</summary>
    public bool HasHeard(long sid) => _heard.Contains(sid);

    /// <summary>Whether a member's latest notification showed the data of another ensemble.</summary>
    public bool IsForeign(long sid) => _foreign.ContainsKey(sid);

    private bool IsUnfit(long candidate, Zxid last) =>
        IsForeign(candidate) || (_lacking.TryGetValue(candidate, out Zxid lacking) && lacking == last);

    private bool ListsThisVoter(in ElectionNotification notification) =>
        notification.Configuration is { } text && LeaderElection.Read(text)?.Find(context.Options.Sid) is { IsParticipant: true };

    // Replies to a server of another ensemble so that it can report the conflict too. The rate limit prevents an endless exchange.
    private void Refuse(long sid, in ElectionNotification notification)
    {
        bool isLooking = notification.State == PeerState.Looking;
        if (membership.LastSeen.Find(sid) is null && !membership.IsVoter(sid))
        {
            // Queue a reply to a server outside the member list. If that server already has a leader, reply only if it lists this member as
            // a voter: it then does not answer the reply, so the two cannot reply to each other forever.
            if (context.Options.StoresMembers && _unanswered.Count < MaxUnanswered && (isLooking || ListsThisVoter(notification)))
                _unanswered.Add(sid);
            return;
        }

        // The other ensemble has a leader and this member has none, so this member must not serve its own data, even read-only.
        if (!isLooking && !context.Status.IsEstablished)
            guard.Set(HistoryTraits.KeptOut, isSet: true);
        _foreign.TryAdd(sid, 0);
        bool otherPrevails = notification.State == PeerState.Leading || membership.IsQuorum(IsForeign);
        if (otherPrevails && !context.Status.IsEstablished)
            exclusion.Begin();
        election.SetReachable(sid, isReachable: false, context.Now);
        if (!isLooking || context.Now < _foreign[sid])
            return;

        _foreign[sid] = context.Now + ResponseInterval;
        election.Outbox.Add(new OutgoingNotification(sid, ElectionResponse.To(election, sid)));
    }
}
