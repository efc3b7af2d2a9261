using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Replication;

/// <summary>A client's sync request or, if <paramref name="Query"/> is set, the leader's check that it still has a quorum.</summary>
internal readonly record struct PendingSync(ClientLink? Link, int Xid, string Path, long ReceivedAt, SessionQuery? Query = null);

/// <summary>A request to resume a session that the leader does not know. It comes from the leader's own client or from a learner.</summary>
internal sealed record SessionQuery(RevalidateRequest Request, ClientLink? Link, byte[]? Password, PeerLink? Learner);

/// <summary>
/// Tracks an ensemble member's syncs. A Coordination leader confirms each one with a quorum, so a read after the sync sees every write that
/// was acknowledged before it.
/// </summary>
internal sealed class SyncTracker(ReplicaContext context, AppliedState applied, ServingState serving, LearnerWritePath learnerWrites)
{
    /// <summary>Whether a sync has started since the replica last cleared this flag. If so, the replica runs consensus once more.</summary>
    public bool HasNew { get; set; }

    /// <summary>Starts a client's sync. Returns false if the request is malformed.</summary>
    public bool TryStart(ClientLink link, int xid, ReadOnlySpan<byte> record)
    {
        string path;
        try
        {
            path = context.ReaderOf(record).Read<SyncRequest>().Path;
        }
        catch (JuteFormatException)
        {
            return false;
        }

        Start(new PendingSync(link, xid, path, context.Now), record);
        return true;
    }

    /// <summary>Retries a sync that the previous leader never confirmed.</summary>
    public void Restart(in PendingSync sync)
    {
        using var record = new FrameBuffer(64);
        var writer = new JuteWriter(record);
        new SyncRequest(sync.Path).Write(ref writer);
        writer.Flush();
        Start(sync, record.WrittenSpan);
    }

    /// <summary>Leader: starts a sync that a learner forwarded. The consensus protocol sends the reply to the learner.</summary>
    public void StartFor(PeerLink learner)
    {
        context.Ensemble.ConfirmSync(learner);
        HasNew = true;
    }

    /// <summary>
    /// Leader: confirms its leadership with a quorum before it rejects an unknown or closing session. A newer leader may have created the
    /// session or kept it alive, and a rejection would make the client abandon it.
    /// </summary>
    public void ConfirmLeader(SessionQuery query)
    {
        context.InFlight.Syncs.Enqueue(new PendingSync(null, 0, "", 0, query));
        HasNew = true;
        context.Ensemble.ConfirmSync(null);
    }

    /// <summary>Marks the oldest sync as confirmed by the leader. Its reply waits until all commits so far are applied.</summary>
    public void Confirm() => context.InFlight.ConfirmedSyncs.Enqueue(context.Peer.LastCommitted);

    /// <summary>Takes the oldest sync if it can be answered now.</summary>
    public bool TryTake(out PendingSync sync)
    {
        sync = default;
        RequestsInFlight inFlight = context.InFlight;
        if (!inFlight.ConfirmedSyncs.TryPeek(out Zxid until) || until > applied.LastProcessed)
            return false;

        InvariantException.Require(inFlight.Syncs.Count > 0, "Received a response to a sync that was not requested.");
        if (inFlight.Syncs.Peek().Link is { HasDeferredReads: true, Stage: LinkStage.Serving })
            return false;

        inFlight.ConfirmedSyncs.Dequeue();
        sync = inFlight.Syncs.Dequeue();
        return true;
    }

    private void Start(in PendingSync sync, ReadOnlySpan<byte> record)
    {
        context.InFlight.Syncs.Enqueue(sync);
        HasNew = true;
        if (serving.IsLeading)
            context.Ensemble.ConfirmSync(null);
        else
            learnerWrites.Send(new ForwardedRequestHeader(sync.Link!.SessionId, sync.Xid, OpCode.Sync), record, sync.Link);
    }
}
