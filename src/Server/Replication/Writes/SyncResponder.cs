namespace Coordination.Server.Replication;

/// <summary>
/// Completes each <see cref="PendingSync"/> once it is ready. It replies to a client's <c>sync</c> request, or continues a reconnect that
/// waited for a quorum to confirm that this server still leads.
/// </summary>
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
