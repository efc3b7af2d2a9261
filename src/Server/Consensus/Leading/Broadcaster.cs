using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>Appends proposals to the leader's history, and sends proposals and commits to the learners.</summary>
internal sealed class Broadcaster(PeerContext context, History history, LearnerSet learners, LearnerMaster master, DiskPolicy disks)
{
    /// <summary>The link of the most recent forwarded request.</summary>
    public PeerLink? Requester { get; set; }

    public ProposalSizes Sizes { get; private set; } = ProposalSizes.None;

    /// <summary>Broadcasts an entry that is already in the outbox's log.</summary>
    public void Propose(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        InvariantException.Require(zxid == master.LastProposed.Next, "Proposals must have consecutive zxids.");
        history.Append(zxid, entry);
        context.Statistics.Proposals++;
        Sizes = Sizes.With(entry.Length);
        disks.Proposed(zxid, entry.Length);
        ReadOnlySpan<byte> packet = default;
        SendToRequesterFirst();
        foreach (LearnerProgress learner in learners)
        {
            if (!learner.IsLive || learner.IsObserver)
                continue;

            // The packet is encoded once and then copied to the other links.
            FrameBuffer output = learner.Link.Output;
            if (packet.IsEmpty)
            {
                int start = output.Length;
                var writer = new JuteWriter(output);
                QuorumPacketWriter.WriteEntry(ref writer, QuorumPacketType.Proposal, zxid, entry);
                writer.Flush();
                packet = output.WrittenSpan[start..];
            }
            else
            {
                packet.CopyTo(output.GetSpan(packet.Length));
                output.Advance(packet.Length);
            }

            context.Outbox.MarkDirty(learner.Link);
            if (learner.Stage == LearnerStage.Active)
                learner.Timer.Begin(zxid, context.Now);
        }
    }

    public void ProposeEmptyEntry()
    {
        using var entry = new FrameBuffer(64);
        Zxid zxid = master.LastProposed.Next;
        context.Events.WriteEmptyEntry(zxid, entry);
        context.Outbox.Log.Add(zxid, entry.WrittenSpan);
        Propose(zxid, entry.WrittenSpan);
    }

    /// <summary>Commits the history up to a zxid and notifies the learners.</summary>
    /// <param name="zxid">The last entry to commit.</param>
    /// <param name="activation">The next leader, if that entry changes the configuration.</param>
    public void Commit(Zxid zxid, ActivationHeader? activation)
    {
        long first = history.FindAfter(history.Committed);
        history.Commit(zxid);
        long end = history.FindAfter(zxid);
        InvariantException.Require(end > first && history.ZxidAt(end - 1) == zxid, "A commit must name an uncommitted entry.");
        context.Statistics.Commits += end - first;
        SendToRequesterFirst();
        foreach (LearnerProgress learner in learners)
        {
            if (learner.IsLive)
                master.WriteCommits(learner, first, end, activation);
        }
    }

    /// <summary>
    /// Makes the link of the follower that forwarded the request the first to be flushed. That follower's client waits for the commit,
    /// whereas any follower can complete the quorum.
    /// </summary>
    private void SendToRequesterFirst()
    {
        if (Requester is { IsClosed: false } link)
            context.Outbox.MarkDirty(link);
    }
}
