using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Consensus.Leading;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>
/// Compares the tree digests of all members at one zxid. The leader starts a comparison when a member joins or reports a mismatch. If a
/// quorum agrees on a digest, every member with a different digest must resynchronize. Without such a quorum, no member does. A tree that
/// was copied from another member's snapshot does not count toward the quorum, because it would repeat any damage of its source.
/// </summary>
internal sealed class DigestAudit(
    PeerContext context, History history, Membership membership, HistoryGuard guard, LeaderElection election, DigestProbe digests,
    LearnerSet learners)
{
    private readonly SortedDictionary<long, (LearnerProgress? Learner, ulong Digest)> _responses = [];
    private readonly List<LearnerProgress> _awaited = [];
    private readonly SortedSet<long> _copies = [];
    private Zxid _at;
    private long _startedAt;
    private bool _isRunning;
    private bool _hasNewcomer;
    private bool _hasMismatch;

    /// <summary>Schedules a comparison, because a learner has begun to serve.</summary>
    public void Joined(LearnerProgress learner) => _hasNewcomer |= learner.IsOwn;

    /// <summary>Handles a learner's digest or its report of a mismatch.</summary>
    /// <exception cref="JuteFormatException">The packet is malformed.</exception>
    public void Receive(LearnerProgress learner, in QuorumPacketView packet)
    {
        if (packet.Type == IntegrityPackets.Mismatch)
        {
            _hasMismatch = true;
            return;
        }

        ulong digest = (ulong)new JuteReader(packet.Data).ReadInt64();
        if (!_isRunning || packet.Zxid != _at || !_awaited.Remove(learner))
            return;

        _responses[learner.Link.Sid] = (learner, digest);
        if (packet.Data[sizeof(ulong)..] is [1, ..])
            _copies.Add(learner.Link.Sid);
    }

    /// <summary>Evaluates the digests received so far, and starts the next comparison if one is due.</summary>
    /// <returns>Why the leader itself must resynchronize, or null.</returns>
    public string? Step()
    {
        if (_isRunning && Evaluate() is { } verdict)
            return verdict;

        // A mismatch starts at most one comparison per tick, because a mismatch that persists is reported again after every comparison.
        if (_hasNewcomer || (!_isRunning && (_hasMismatch || digests.HasMismatch) && context.Now - _startedAt >= context.Options.Tick))
            Start();
        return null;
    }

    public static string Explain(Zxid at) => $"its tree at {at} differs from the tree on which a quorum agrees";

    private void Start()
    {
        (_at, _startedAt, _isRunning, _hasNewcomer, _hasMismatch) = (history.Last, context.Now, true, false, false);
        _responses.Clear();
        _awaited.Clear();
        _copies.Clear();
        if (guard.Has(HistoryTraits.Copy))
            _copies.Add(context.Options.Sid);
        digests.Ask(_at, leader: null);
        foreach (LearnerProgress learner in learners)
        {
            if (learner is not { Stage: LearnerStage.Active, IsOwn: true })
                continue;
            _awaited.Add(learner);
            IntegrityPackets.Send(context.Outbox, learner.Link, IntegrityPackets.AskDigest, _at);
        }
    }

    private string? Evaluate()
    {
        long me = context.Options.Sid;
        if (digests.ReportedDigest is { } own)
            _responses[me] = (null, own);
        _awaited.RemoveAll(static learner => learner.Link.IsClosed);
        _isRunning = (_awaited.Count > 0 || !_responses.ContainsKey(me)) && context.Now - _startedAt < context.Options.SyncMilliseconds;
        if (AreEqual())
        {
            ConfirmCopies();
            return null;
        }

        if (FindAgreed() is { } agreed)
            return ResynchronizeOutliers(agreed) ? Explain(_at) : null;
        if (!_isRunning)
        {
            string reported = string.Join(", ", _responses.Select(
                response => Invariant($"server {response.Key} has {response.Value.Digest:x}{(_copies.Contains(response.Key) ? " (a copy)" : "")}")));
            context.Report(PeerTraceKind.DigestsDisagree, me, $"at {_at}, {reported}");
        }

        return null;
    }

    private bool AreEqual()
    {
        ulong? first = null;
        foreach ((_, ulong digest) in _responses.Values)
        {
            if (digest != (first ??= digest))
                return false;
        }

        return true;
    }

    /// <summary>If all voters have the same digest, clears each member's <see cref="HistoryTraits.Copy"/> flag.</summary>
    private void ConfirmCopies()
    {
        if (_copies.Count == 0 || !election.Electorate.Voters.All(_responses.ContainsKey))
            return;

        foreach ((long sid, (LearnerProgress? learner, _)) in _responses)
        {
            if (!_copies.Remove(sid))
                continue;
            if (learner is null)
                guard.Set(HistoryTraits.Copy, isSet: false);
            else if (!learner.Link.IsClosed)
                IntegrityPackets.Send(context.Outbox, learner.Link, IntegrityPackets.Confirmed, _at);
        }
    }

    private ulong? FindAgreed()
    {
        foreach ((_, ulong candidate) in _responses.Values)
        {
            QuorumTally tally = membership.NewTally();
            foreach ((long sid, (LearnerProgress? learner, ulong digest)) in _responses)
            {
                if (digest == candidate && learner is not { IsObserver: true } && !_copies.Contains(sid))
                    tally.Add(sid);
            }

            if (tally.IsDecided)
                return candidate;
        }

        return null;
    }

    /// <summary>Instructs each learner whose digest differs from the quorum's to resynchronize.</summary>
    /// <returns>Whether the leader's own digest differs.</returns>
    private bool ResynchronizeOutliers(ulong agreed)
    {
        bool isOwnWrong = false;
        foreach ((long sid, (LearnerProgress? learner, _)) in _responses.Where(response => response.Value.Digest != agreed).ToArray())
        {
            _responses.Remove(sid);
            isOwnWrong |= learner is null;
            if (learner is not { Link.IsClosed: false })
                continue;
            IntegrityPackets.Send(context.Outbox, learner.Link, IntegrityPackets.Diverged, _at);
            context.Report(PeerTraceKind.LearnerRefused, sid, $"{Explain(_at)}, so it resynchronizes");
        }

        return isOwnWrong;
    }
}
