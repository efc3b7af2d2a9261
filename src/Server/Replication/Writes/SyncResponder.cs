namespace Coordination.Server.Replication;

/// <summary>Completes confirmed syncs: a client's sync request, or the leader's quorum check before it rejects a session.</summary>
internal sealed class SyncResponder(
    SyncTracker syncs, LearnerRequests learnerRequests, HandshakeHandler handshakes, RequestDispatcher dispatcher)
{
    public void RespondToReady()
    {
        while (syncs.TryTake(out PendingSync sync))
        {
            if (sync.Query is { Learner: { } learner })
                learnerRequests.LeaderConfirmed(learner, sync.Query.Request);
            else if (sync.Query is { Link: { } reconnecting })
                handshakes.LeaderConfirmed(reconnecting, sync.Query);
            else if (sync.Link is { Stage: LinkStage.Serving } link)
                dispatcher.CompleteSync(link, sync);
        }
    }
}
