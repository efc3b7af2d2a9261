using Coordination.Protocol;

namespace Coordination.Server.Consensus.Election;

/// <content>Counting votes.</content>
internal sealed partial class LeaderElection
{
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
        else if (HasVote && !vote.NamesTheSameAs(Current) && MayAnswer(sender, now))
        {
            // The sender has missed the better vote. Apache waits for the next resend, which can take a minute.
            Announce(sender);
        }

        _round.Put(sender, new CastVote(vote, PeerState.Looking, ElectionNotification.CurrentVersion));
        EndIfQuorumAgrees(now);
    }

    /// <summary>
    /// Handles a voter that names no candidate. Either it has not received the reconfiguration that makes it a voter, and then it follows
    /// only votes of its own round, so this server moves to that round. Or it has withdrawn its candidacy, and may have missed this round's
    /// votes while it was leading.
    /// </summary>
    private void CatchUp(long sender, in ElectionNotification notification, long now)
    {
        if (notification.Zxid == Vote.Untrusted || _initial.Zxid == Vote.Untrusted)
            return;

        if (notification.Round > Round)
            StartRound(notification.Round, now);
        else if (options.Timeout > 0 && notification.Round == Round && Current.Leader != Vote.Nobody && MayAnswer(sender, now))
            Announce(sender);
    }

    private void StartRound(long round, long now)
    {
        EnterRound(round, now);
        Propose(_initial, now);
        EndIfQuorumAgrees(now);
    }

    /// <summary>
    /// Limits the rate of answers. Two servers with different configurations may never agree, and would answer each other forever.
    /// </summary>
    private bool MayAnswer(long sender, long now)
    {
        if (_answeredAt.TryGetValue(sender, out long at) && now < at + options.MinInterval)
            return false;

        _answeredAt[sender] = now;
        return true;
    }

    private void CountEstablished(long sender, in CastVote vote, long now)
    {
        if (vote.Vote.Round == Round)
        {
            // Within one round only the leader's id is compared, as in format 0, because its epoch may be changing.
            _round.Put(sender, vote with { Version = 0 });
            if (TryJoin(_round, vote))
                return;
        }

        _established.Put(sender, vote);
        if (!TryJoin(_established, vote))
            EndIfQuorumAgrees(now);
    }

    /// <summary>
    /// TryJoin an existing leader, if a quorum reports it and it reports itself as leading. If the reported leader is this server, it must be
    /// in that round, which rules out most restarts. A restarted server can reach the same round again, so it must also have a vote, which
    /// a lost disk rules out.
    /// </summary>
    private bool TryJoin(VoteTable votes, in CastVote vote)
    {
        if (!votes.HasQuorum(vote, Electorate.NewCommittedTally()) || _founding.FindObstacle(vote.Vote) is not null)
            return false;
        if (vote.Vote.Leader == options.MyId ? vote.Vote.Round != Round || !HasVote : !votes.IsLeading(vote.Vote.Leader))
            return false;

        Round = Math.Max(Round, vote.Vote.Round);
        End(vote.Vote);
        return true;
    }

    /// <summary>
    /// Whether to adopt a vote. A better candidate normally has every committed entry. The exceptions are an Apache server that saved an
    /// epoch without its history (ZOOKEEPER-4643), and a leader elected by a member with a lost disk. Those are refused.
    /// </summary>
    private bool ShouldAdopt(in Vote vote, in Vote present, long now)
    {
        if (!Electorate.MayLead(vote.Leader) || !vote.IsBetterThan(present))
            return false;
        if (vote.Zxid >= _agreed)
            return true;

        Refused = vote.Leader;
        return false;
    }

    private void EnterRound(long round, long now)
    {
        Round = round;
        _round.Clear();
        _search.EnterRound(now);
        _initial = OwnVote();
        _renewsAt = HasVote && Electorate.IsChanging ? now + options.ChangePatience : Never;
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
    /// Ends the election if the vote has a quorum. It first waits for a better vote, because ending too early costs another election. If
    /// every reachable voter agrees, no better vote can arrive, and skipping the wait halves the failover time.
    /// </summary>
    private void EndIfQuorumAgrees(long now)
    {
        CastVote proposal = Proposal;
        if (!_round.HasQuorum(proposal, Electorate) || _founding.FindObstacle(Current) is not null)
        {
            _finalAt = Never;
            return;
        }

        if (Electorate.Voters.All(server => _round.IsSupportedBy(server, proposal) || (server != options.MyId && _unreachable.Contains(server))))
        {
            End(Current);
            return;
        }

        long earliest = _founding.EarliestEnd(Current, Electorate.Voters.Where(server => server != options.MyId && MayBeReached(server)));
        _finalAt = Math.Min(_finalAt, Math.Max(now + options.FinalWait, earliest));
    }

    private void End(in Vote vote)
    {
        Stop();
        State = _isObserver ? PeerState.Observing
            : vote.Leader == options.MyId ? PeerState.Leading
            : PeerState.Following;
        Current = vote;
        Outcome = new ElectionOutcome(State, vote);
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
    /// A version is a zxid, and any host can send one. A version from the last epochs would block all later configurations.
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

    /// <summary>Returns null for an invalid configuration or one without a quorum. The vote that carried it still counts.</summary>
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
