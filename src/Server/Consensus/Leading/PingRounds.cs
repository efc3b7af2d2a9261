using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>
/// Sends the leader's pings in numbered rounds. A <c>sync</c> request is answered only after a quorum has replied to a round that was sent
/// after the request arrived, which proves that this server was still the leader.
/// </summary>
internal sealed class PingRounds(PeerContext context, History history, Membership membership, LearnerSet learners, LearnerMaster master)
{
    private readonly JointMatchIndex _answered = new(membership);
    private readonly QuorumSyncs _syncs = new();
    private long _sentAt;

    public long Round { get; private set; }

    public long NextTickAt { get; private set; } = long.MaxValue;

    public int PendingSyncs => _syncs.Count;

    private long Interval => Math.Max(1, context.Options.Tick / 2);

    public void ScheduleNext() => NextTickAt = context.Now + Interval;

    /// <summary>Counts the leader as having answered every round.</summary>
    public void CountLeader() => _answered.Set(context.Options.Sid, long.MaxValue);

    public void Forget(long sid) => _answered.Set(sid, long.MinValue);

    public void Reconfigure() => _answered.Reconfigure(membership);

    public void AddSync(LearnerProgress? learner) => _syncs.Add(learner, history.Last);

    public void SendRound()
    {
        _sentAt = context.Now;
        Round = _syncs.BeginRound();
        foreach (LearnerProgress learner in learners)
        {
            if (learner.Stage != LearnerStage.Active)
                continue;
            learner.Pinged(Round);
            master.Write(learner, QuorumPacketType.Ping, master.LastProposed);
        }
    }

    public void SendRoundIfOverdue()
    {
        if (context.Now >= _sentAt + Interval)
            SendRound();
    }

    /// <summary>
    /// Pings the learners that wait for UPTODATE, because an Apache learner disconnects after <c>syncLimit</c> without a packet. Learners
    /// do not reply before UPTODATE, so these pings belong to no round.
    /// </summary>
    public void KeepWaitingLearnersAlive()
    {
        foreach (LearnerProgress learner in learners)
        {
            if (learner.Stage == LearnerStage.Synchronized)
                master.Write(learner, QuorumPacketType.Ping, master.LastProposed);
        }
    }

    public void ReceiveReply(LearnerProgress learner, ReadOnlySpan<byte> touches)
    {
        if (learner.Answered() is { } round && !learner.IsObserver)
            _answered.Set(learner.Link.Sid, round);
        if (!touches.IsEmpty)
            context.Events.Touched(learner.Link, touches);
    }

    /// <summary>Starts a ping round for new <c>sync</c> requests, and answers the requests whose round a quorum has replied to.</summary>
    public void ServeSyncs()
    {
        if (_syncs.NeedsRound)
            SendRound();
        if (_syncs.Count == 0)
            return;

        long answered = _answered.Reached;
        while (_syncs.TryTake(answered, history.Committed, out LearnerProgress? learner))
        {
            if (learner is null)
                context.Events.SyncConfirmed();
            else if (learner.Stage == LearnerStage.Active && !learner.Link.IsClosed)
                master.RespondToSync(learner);
        }
    }
}
