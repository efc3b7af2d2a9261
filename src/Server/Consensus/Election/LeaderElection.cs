using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <summary>
/// Apache ZooKeeper's fast leader election. It runs from <see cref="Begin"/> until there is an <see cref="Outcome"/>. It also answers other
/// servers outside an election, so every notification goes to <see cref="Receive"/> in every role.
/// </summary>
/// <remarks>Any notification can be lost, duplicated or delayed, and an old one is resent when a connection is reopened.</remarks>
internal sealed class LeaderElection(ElectionOptions options, Electorate electorate)
{
    private const long Never = long.MaxValue;

    private readonly VoteTable _round = new();
    private readonly VoteTable _established = new();
    private readonly SortedSet<long> _unreachable = [];
    private readonly SearchProgress _search = new(options.MyId, options.Timeout);
    private readonly BootstrapGate _bootstrap = new(options.Timeout);
    private readonly HistoryReports _reports = new(options.MyId, options.MayHaveLostData);

    // The vote of a server that claims to be LEADING, although this server has not seen a quorum of votes for it.
    private Vote? _unconfirmed;

    // When this server last replied to each other server with its current vote.
    private readonly Dictionary<long, long> _answeredAt = [];

    private Candidacy? _candidacy;
    private Vote _initial;
    private long _interval;
    private long _resendAt = Never;
    private long _finalAt = Never;
    private long _renewsAt = Never;

    // The last zxid known to be committed. This server does not vote for a candidate that lacks it.
    private Zxid _agreed;

    /// <summary>The notifications to send, which the caller removes. Only the last one for each receiver is needed.</summary>
    public List<OutgoingNotification> Outbox { get; } = [];

    public PeerState State { get; private set; }

    /// <summary>
    /// This server's vote during an election, and the winning vote afterward. After the election, the only change is that
    /// <see cref="Establish"/> sets the vote's epoch to the leader's new epoch (ZOOKEEPER-1732).
    /// </summary>
    public Vote Current { get; private set; }

    /// <summary>
    /// The election round (Apache's logical clock). It never decreases while the process runs, so no round is decided twice.
    /// </summary>
    public long Round { get; private set; }

    /// <summary>The result, or null while the election runs.</summary>
    public ElectionOutcome? Outcome { get; private set; }

    /// <summary>A candidate that was refused because it lacks committed entries. The caller reports and clears it.</summary>
    public long? Refused { get; set; }

    /// <summary>The voters that did not respond, set when this server cannot reach a quorum. The caller reports and clears it.</summary>
    public long[]? Missing { get; set; }

    /// <summary>The id of a member that has data and so blocks this voter's vote for a candidate without data; otherwise null.</summary>
    public long? Awaited => IsRunning && HasVote ? _bootstrap.FindObstacle(Current) : null;

    /// <summary>The voters because of which this member, which has no data, does not support the best candidate yet.</summary>
    public long[] AwaitedHistories => FindWithheld() is { } vote ? FindAwaited(vote) : [];

    /// <summary>When <see cref="Tick"/> is next due, or <see cref="long.MaxValue"/>.</summary>
    public long NextTickAt => Math.Min(Math.Min(_resendAt, _finalAt != Never ? _finalAt : _renewsAt), IsRunning ? _search.NextTickAt : Never);

    public int HeartbeatTimeout => options.HeartbeatTimeout;

    public int FinalWait => options.FinalWait;

    public Electorate Electorate { get; private set; } = electorate;

    /// <summary>Whether this server's own vote counts.</summary>
    public bool HasVote => !IsObserver && Electorate.IsVoter(options.MyId) && _initial.Zxid != Vote.Untrusted;

    private bool IsObserver => _candidacy is { IsObserver: true };

    private bool IsRunning => _resendAt != Never;

    private CastVote Proposal => new(Current, PeerState.Looking, ElectionNotification.CurrentVersion);

    /// <summary>Starts the next round with this server's own vote.</summary>
    public void Begin(Candidacy candidacy, long now)
    {
        State = PeerState.Looking;
        Electorate = candidacy.Electorate;
        Outcome = null;
        _candidacy = candidacy;
        _unconfirmed = null;
        _search.Begin(now);
        _bootstrap.Begin(now);
        _reports.Begin(candidacy);
        EnterRound(Round + 1, now);

        // A server whose vote does not count accepts any candidate.
        _agreed = HasVote ? candidacy.Agreed : Zxid.Zero;
        _established.Clear();
        Propose(_initial, now);
        EndIfQuorumAgrees(now);
    }

    public void Receive(long sender, in ElectionNotification notification, long now)
    {
        if (sender == options.MyId || notification.State is < PeerState.Looking or > PeerState.Observing)
            return;

        _unreachable.Remove(sender);
        bool isListed = Electorate.IsVoter(sender) || Electorate.Committed.Find(sender) is not null;
        bool isNews = isListed && _bootstrap.Observe(sender, notification);
        _reports.Observe(sender, notification, Electorate);
        if (TryAdopt(notification))
            return;

        if (ElectionResponse.IsRequired(this, sender, notification) && (!IsRunning || MayRespond(sender, now)))
            Announce(sender);
        if (isNews && IsRunning && BootstrapGate.IsEmpty(Current))
            EndIfQuorumAgrees(now);
        if (!IsRunning || !Electorate.IsVoter(sender))
            return;

        // Note the sender before counting its vote. If this server now reaches a quorum, it becomes a candidate again in time to compete.
        NoteSender(sender, now);
        if (!IsRunning)
            return;

        if (Electorate.IsVoter(notification.Leader))
            Count(sender, notification, now);
        else if (notification.State == PeerState.Looking && notification.Leader == Vote.NoCandidate)
            CatchUp(sender, notification, now);

        if (FindWithheld() is { } withheld && ShouldAdopt(withheld, Current, now))
        {
            Propose(withheld, now);
            EndIfQuorumAgrees(now);
        }

        // Record the sender again, because its vote may have started a new round, which clears the recorded senders.
        _search.Observe(sender, Electorate);
        NoteUnconfirmed(sender, notification);
        FollowUnconfirmed();
    }

    /// <summary>Records that a voter is reachable, even if its vote is ignored. This server may then become a candidate again.</summary>
    public void NoteSender(long sender, long now)
    {
        if (!IsRunning || !Electorate.IsVoter(sender))
            return;

        _search.Observe(sender, Electorate);
        ResumeCandidacy(now);
    }

    /// <summary>Sends this server's state and vote to another server.</summary>
    public void Announce(long server) => Outbox.Add(new OutgoingNotification(server, ElectionResponse.To(this, server)));

    /// <summary>
    /// Records that this server won, but did not get or keep a quorum of followers. It starts the next election as a non-candidate.
    /// </summary>
    public void FailToLead() => _search.FailToLead();

    /// <summary>
    /// Records whether a server is reachable. Once a quorum agrees, the election does not wait for unreachable voters. A voter that becomes
    /// reachable again is sent the current vote immediately.
    /// </summary>
    public void SetReachable(long server, bool isReachable, long now)
    {
        if (!isReachable)
        {
            if (Electorate.IsVoter(server) && _unreachable.Add(server) && IsRunning)
                EndIfQuorumAgrees(now);
        }
        else if (_unreachable.Remove(server) && IsRunning && Electorate.IsVoter(server))
        {
            Announce(server);
        }
    }

    /// <summary>False for a voter that was unreachable at the last attempt and has sent nothing since.</summary>
    public bool MayBeReached(long server) => !_unreachable.Contains(server);

    public void Tick(long now)
    {
        if (now >= _finalAt)
        {
            End(Current);
        }
        else if (IsRunning && now >= _search.NextTickAt)
        {
            ReviewCandidacy(now);
        }
        else if (now >= _renewsAt && _finalAt == Never)
        {
            StartRound(Round + 1, now);
        }
        else if (now >= _resendAt)
        {
            _interval = Math.Min(2 * _interval, HasVote ? options.MaxInterval : Math.Min(options.MaxInterval, options.MaxIntervalWithoutVote));
            Broadcast(now);
        }
    }

    /// <summary>
    /// Records the leader's epoch. Later notifications carry it, so that a joining server sees matching votes from all members.
    /// </summary>
    public void Establish(long epoch)
    {
        _search.Succeed();
        if (State != PeerState.Looking)
            Current = Current with { PeerEpoch = epoch };
    }

    /// <summary>Sets the outcome without an election, because the last leader has named its successor.</summary>
    public void Appoint(PeerState state, Vote vote, Electorate electorate)
    {
        Electorate = electorate;
        Stop();
        State = state;
        Current = vote;
        Outcome = new ElectionOutcome(state, vote);
    }

    public void Reconfigure(Electorate electorate) => Electorate = electorate;

    /// <summary>Withdraws or resumes this server's candidacy. Withdrawing starts a new round, which voids earlier votes.</summary>
    private void ReviewCandidacy(long now)
    {
        bool wasIsolated = _search.IsIsolated;
        _search.Tick(now, Electorate);
        FollowUnconfirmed();
        if (!IsRunning)
            return;

        if (_search.IsIsolated && !wasIsolated)
            Missing = _search.Missing(Electorate);
        if (!_search.MayBeCandidate && Current.Leader == options.MyId)
            StartRound(Round + 1, now);
        else
            ResumeCandidacy(now);
    }

    /// <summary>Makes this server a candidate again, unless it has already voted for another candidate in this round.</summary>
    private void ResumeCandidacy(long now)
    {
        if (Current.Leader != Vote.NoCandidate || OwnVote().Leader == Vote.NoCandidate)
            return;

        _initial = OwnVote();
        Propose(_initial, now);
        EndIfQuorumAgrees(now);
    }

    private Vote OwnVote()
    {
        Vote vote = _candidacy!.VoteOf(options.MyId, Round);
        return _search.MayBeCandidate ? vote : vote with { Leader = Vote.NoCandidate };
    }

    private void NoteUnconfirmed(long sender, in ElectionNotification notification)
    {
        if (options.Timeout > 0 && notification.State == PeerState.Leading && notification.Leader == sender
            && notification.PeerEpoch >= _candidacy!.CurrentEpoch
            && notification.Configuration is { } text && Read(text) is { } members && Electorate.HasSameVoters(members))
        {
            _unconfirmed = new Vote(sender, notification.Zxid, notification.PeerEpoch, notification.Round);
        }
        else if (_unconfirmed?.Leader == sender)
        {
            _unconfirmed = null;
        }
    }

    /// <summary>
    /// If the election is stuck, follows a server that claims to be LEADING, even without a quorum of votes for it. Otherwise a server that
    /// can reach the leader but not the followers could never join. This is safe because a leader still needs ACKEPOCH from a quorum whose
    /// histories are not ahead of the leader's.
    /// </summary>
    private void FollowUnconfirmed()
    {
        if (!IsRunning || !_search.IsStuck || _finalAt != Never || _unconfirmed is not { } vote || _bootstrap.FindObstacle(vote) is not null)
            return;

        Round = Math.Max(Round, vote.Round);
        End(vote);
    }

    public override string ToString() =>
        $"{State} {Current}, clock {Round}, [{string.Join("; ", _round.Votes.Select(static v => $"{v.Key}: {v.Value.State} {v.Value.Vote}"))}]"
        + $" [{string.Join("; ", _established.Votes.Select(static v => $"{v.Key}: {v.Value.State} {v.Value.Vote}"))}]"
        + (_finalAt == Never ? "" : ", final");

    private void Count(long sender, in ElectionNotification notification, long now)
    {
        Vote vote = new(notification.Leader, notification.Zxid, notification.PeerEpoch, notification.Round);
        switch (notification.State)
        {
            case PeerState.Looking:
                // The sender has left its leader. Counting its old vote could make this server join a dead leader (ZOOKEEPER-975).
                _established.Remove(sender);
                CountLooking(sender, vote, now);
                break;
            case PeerState.Following or PeerState.Leading:
                CountEstablished(sender, new CastVote(vote, notification.State, notification.Version), now);
                break;
            case PeerState.Observing:
            default:
                break;
        }
    }

    private void CountLooking(long sender, Vote vote, long now)
    {
        if (_initial.Zxid == Vote.Untrusted || vote.Zxid == Vote.Untrusted || vote.Round < Round)
            return;

        if (vote.Round > Round)
        {
            EnterRound(vote.Round, now);
            Propose(ShouldAdopt(vote, _initial, now) ? vote : _initial, now);
        }
        else if (ShouldAdopt(vote, Current, now))
        {
            Propose(vote, now);
        }
        else if (HasVote && !vote.EqualsIgnoringRound(Current) && MayRespond(sender, now))
        {
            // The sender has missed this server's better vote, so resend it now. Apache waits for its resend timer, for up to a minute.
            Announce(sender);
        }

        _round.Put(sender, new CastVote(vote, PeerState.Looking, ElectionNotification.CurrentVersion));
        EndIfQuorumAgrees(now);
    }

    /// <summary>
    /// Handles a vote that names no candidate. If the vote is from a later round, this server advances to that round, because the sender
    /// may be a newly added voter that lacks its reconfiguration and accepts only votes from its own round. If the vote is from this round,
    /// this server resends its own vote, because the sender may be a former leader that has missed it.
    /// </summary>
    private void CatchUp(long sender, in ElectionNotification notification, long now)
    {
        if (notification.Zxid == Vote.Untrusted || _initial.Zxid == Vote.Untrusted)
            return;

        if (notification.Round > Round)
            StartRound(notification.Round, now);
        else if (options.Timeout > 0 && notification.Round == Round && Current.Leader != Vote.NoCandidate && MayRespond(sender, now))
            Announce(sender);
    }

    private void StartRound(long round, long now)
    {
        EnterRound(round, now);
        Propose(_initial, now);
        EndIfQuorumAgrees(now);
    }

    /// <summary>
    /// Whether this server may reply to a sender now. Replies are rate-limited, because two servers with different configurations may never
    /// agree, and would reply to each other forever.
    /// </summary>
    private bool MayRespond(long sender, long now)
    {
        if (_answeredAt.TryGetValue(sender, out long at) && now < at + options.MinInterval)
            return false;

        _answeredAt[sender] = now;
        return true;
    }

    private void CountEstablished(long sender, in CastVote vote, long now)
    {
        // A new connection repeats the sender's last notification, which can date from before this server transferred leadership.
        if (vote.Vote.Leader == options.MyId && vote.Vote.PeerEpoch < _candidacy!.CurrentEpoch)
            return;

        if (vote.Vote.Round == Round)
        {
            // Store the vote as version 0, so that CastVote.Supports compares only the leader id. The leader's epoch may be changing.
            _round.Put(sender, vote with { Version = 0 });
            if (TryJoin(_round, vote))
                return;
        }

        _established.Put(sender, vote);
        if (!TryJoin(_established, vote))
            EndIfQuorumAgrees(now);
    }

    /// <summary>
    /// Joins an existing leader if a quorum names it and it reports itself as LEADING. If the quorum names this server as the leader, the
    /// votes may date from before this server restarted. They then count only if they are from the current round and <see cref="HasVote"/>
    /// is true. The second check excludes a server that has lost its disk and reached the same round number again.
    /// </summary>
    private bool TryJoin(VoteTable votes, in CastVote vote)
    {
        if (!votes.HasQuorum(vote, Electorate.NewCommittedTally()) || _bootstrap.FindObstacle(vote.Vote) is not null)
            return false;
        if (vote.Vote.Leader == options.MyId ? vote.Vote.Round != Round || !HasVote : !votes.IsLeading(vote.Vote.Leader))
            return false;

        Round = Math.Max(Round, vote.Vote.Round);
        End(vote.Vote);
        return true;
    }

    /// <summary>
    /// Whether to switch from the present vote to a received one. A better vote is still refused if its candidate lacks committed entries.
    /// Such a candidate is either an Apache server that saved an epoch without that epoch's history (ZOOKEEPER-4643), or a former leader
    /// that was elected with the vote of a member that had lost its disk.
    /// </summary>
    private bool ShouldAdopt(in Vote vote, in Vote present, long now)
    {
        if (!Electorate.MayLead(vote.Leader) || !vote.IsBetterThan(present) || FindAwaited(vote).Length > 0)
            return false;
        if (vote.Zxid >= _agreed)
            return true;

        Refused = vote.Leader;
        return false;
    }

    private long[] FindAwaited(in Vote vote) => HasVote ? _reports.FindAwaited(vote, Electorate) : [];

    /// <summary>Returns the best vote of this round if this member has no data and has not adopted that vote.</summary>
    private Vote? FindWithheld()
    {
        if (!IsRunning || !_reports.AreNeeded)
            return null;

        Vote? best = null;
        foreach ((_, CastVote cast) in _round.Votes)
        {
            if (cast.State == PeerState.Looking && Electorate.MayLead(cast.Vote.Leader) && cast.Vote.IsBetterThan(best ?? Current))
                best = cast.Vote;
        }

        return best;
    }

    private void EnterRound(long round, long now)
    {
        Round = round;
        _round.Clear();
        _search.EnterRound(now, Electorate);
        _initial = OwnVote();
        _renewsAt = HasVote && Electorate.IsChanging ? now + options.ReconfigRoundTimeout : Never;
    }

    private void Propose(in Vote vote, long now)
    {
        Current = vote with { Round = Round };
        _answeredAt.Clear();
        _finalAt = Never;
        _interval = options.MinInterval;
        if (Electorate.IsVoter(options.MyId) && Electorate.IsVoter(vote.Leader) && _initial.Zxid != Vote.Untrusted)
            _round.Put(options.MyId, Proposal);
        Broadcast(now);
    }

    private void Broadcast(long now)
    {
        _resendAt = now + _interval;
        foreach (long server in Electorate.Voters)
        {
            if (server != options.MyId)
                Announce(server);
        }
    }

    /// <summary>
    /// Ends the election if the current vote has a quorum. It normally waits for a better vote first, because ending too early costs
    /// another election. It skips that wait if every reachable voter agrees: no better vote can arrive, and this halves the failover time.
    /// </summary>
    private void EndIfQuorumAgrees(long now)
    {
        CastVote proposal = Proposal;
        if (!_round.HasQuorum(proposal, Electorate) || _bootstrap.FindObstacle(Current) is not null)
        {
            _finalAt = Never;
            return;
        }

        if (Electorate.Voters.All(server => _round.IsSupportedBy(server, proposal) || (server != options.MyId && _unreachable.Contains(server))))
        {
            End(Current);
            return;
        }

        long earliest = _bootstrap.EarliestEnd(Current, Electorate.Voters.Where(server => server != options.MyId && MayBeReached(server)));
        _finalAt = Math.Min(_finalAt, Math.Max(now + options.FinalWait, earliest));
    }

    private void End(in Vote vote)
    {
        Stop();
        State = IsObserver ? PeerState.Observing
            : vote.Leader == options.MyId ? PeerState.Leading
            : PeerState.Following;
        Outcome = new ElectionOutcome(State, vote) { Abstains = vote.Leader != Current.Leader && FindAwaited(vote).Length > 0 };
        Current = vote;
    }

    /// <summary>Returns a notification's configuration if it is newer than the committed one and may be adopted.</summary>
    public QuorumConfiguration? FindNewer(in ElectionNotification notification)
    {
        if (!options.AdoptsConfigurations || string.IsNullOrEmpty(notification.Configuration)
            || string.Equals(notification.Configuration, Electorate.Text, StringComparison.Ordinal))
        {
            return null;
        }

        return Read(notification.Configuration) is { } newer && newer.Version > Electorate.Committed.Version && IsPlausible(newer) ? newer : null;
    }

    /// <summary>
    /// Whether the epoch in a received configuration's version is close enough to the epochs that this server knows. Any host can send a
    /// configuration, and adopting one with a huge version would make all later configurations look outdated.
    /// </summary>
    private bool IsPlausible(QuorumConfiguration newer)
    {
        long known = Math.Max(new Zxid(Electorate.Committed.Version).Epoch, _candidacy?.CurrentEpoch ?? 0);
        return (known == 0 && options.AdoptsAnyFirstVersion) || new Zxid(newer.Version).Epoch - known <= options.MaxEpochJump;
    }

    /// <summary>Ends the election if the notification has a newer configuration. The caller activates it and starts again.</summary>
    private bool TryAdopt(in ElectionNotification notification)
    {
        if (!IsRunning || FindNewer(notification) is not { } newer)
            return false;

        Stop();
        Outcome = new ElectionOutcome(PeerState.Looking, Current, newer);
        return true;
    }

    /// <summary>Parses a configuration from a notification. Returns null if it is invalid or can never form a quorum.</summary>
    public static QuorumConfiguration? Read(string text)
    {
        try
        {
            QuorumConfiguration configuration = QuorumConfiguration.Parse(text);
            return Quorum.Of(configuration).CanDecide ? configuration : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private void Stop()
    {
        _resendAt = Never;
        _finalAt = Never;
        _renewsAt = Never;
    }
}
