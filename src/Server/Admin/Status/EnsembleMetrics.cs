using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network.PeerChecks;

namespace Coordination.Server.Admin;

internal static class EnsembleMetrics
{
    public static void Add(MetricList metrics, ZabPeer peer, ReplicationLatency latency, PeerCheck? check)
    {
        if (peer.Status.IsEstablished)
            AddRole(metrics, peer);
        if (peer.Guard.Identity is { IsCommitted: true } identity)
            metrics.Text("ensemble_id", identity.Id.ToString("N"));
        metrics.Gauge("quorum_size", peer.Membership.Committed.Members.Count(static member => member.IsParticipant));
        metrics.Gauge("current_epoch", peer.Epochs.Current);
        metrics.Gauge("disk_slow", peer.SlowDisk.IsSlow ? 1 : 0);

        PeerStatistics counts = peer.Statistics;
        metrics.Counter("looking_count", counts.Elections);
        metrics.Counter("proposal_count", counts.Proposals);
        metrics.Counter("commit_count", counts.Commits);
        metrics.Counter("learner_commit_received_count", counts.CommitsReceived);
        metrics.Counter("revalidate_count", counts.Revalidations);
        metrics.Counter("diff_count", counts.DiffSyncs);
        metrics.Counter("snap_count", counts.SnapshotSyncs);
        metrics.Basic("election_time", counts.ElectionTime);
        metrics.Basic("follower_sync_time", counts.SyncTime);
        metrics.Detailed("proposal_latency", latency.Proposal);
        metrics.Detailed("quorum_ack_latency", latency.QuorumAck);
        metrics.Detailed("commit_propagation_latency", latency.Commit);
        foreach (VoterStatus voter in check?.Read() ?? [])
        {
            string key = voter.Server.ToString(CultureInfo.InvariantCulture);
            metrics.Gauge("peer_check_verified", voter.Verdict == Verdict.Verified ? 1 : 0, key);
            metrics.Gauge("peer_check_failed", voter.Verdict == Verdict.Failed ? 1 : 0, key);
            metrics.Gauge("peer_settings_differing", voter.Differences.Count, key);
        }
    }

    private static void AddRole(MetricList metrics, ZabPeer peer)
    {
        metrics.Text("peer_state", $"{peer.Status.State.ToString().ToLowerInvariant()} - broadcast");
        if (peer.Status.State == PeerState.Observing)
            metrics.Gauge("observer_master_id", peer.Status.Master ?? peer.Status.Leader);
        if (peer.Status.State == PeerState.Following)
            metrics.Gauge("synced_observers", peer.ObserverMaster?.SyncedCount ?? 0);

        // Dashboards find the leader by the presence of leader_uptime, so only the leader may report these metrics.
        if (peer.LeaderStatistics is { } leader)
        {
            metrics.Gauge("learners", leader.Learners);
            metrics.Gauge("synced_followers", leader.SyncedVoters);
            metrics.Gauge("synced_non_voting_followers", leader.SyncedOthers);
            metrics.Gauge("synced_observers", leader.SyncedObservers);
            metrics.Gauge("pending_syncs", leader.PendingSyncs);
            metrics.Gauge("leader_uptime", peer.Now - leader.EstablishedAt);
            metrics.Gauge("last_proposal_size", leader.Proposals.Last);
            metrics.Gauge("min_proposal_size", leader.Proposals.Min);
            metrics.Gauge("max_proposal_size", leader.Proposals.Max);
        }

        // Report per-learner metrics only for ids in the member list, because a learner can claim any id. A leader also reports voters that
        // are not connected to it.
        foreach (QuorumMember member in peer.Membership.Committed.Members.Where(member => member.Id != peer.Options.Sid))
        {
            LearnerProgress? learner = peer.Learners.LastOrDefault(learner => learner.Link.Sid == member.Id);
            if (learner is not null || (member.IsParticipant && peer.Status.State == PeerState.Leading))
                AddLearner(metrics, peer, member.Id, learner);
        }
    }

    private static void AddLearner(MetricList metrics, ZabPeer peer, long id, LearnerProgress? learner)
    {
        string key = id.ToString(CultureInfo.InvariantCulture);
        (long diffs, long snapshots) = peer.Statistics.SyncsOf(id);
        metrics.Gauge("learner_synced", learner?.Stage >= LearnerStage.Synchronized ? 1 : 0, key);
        metrics.Counter("learner_diff_count", diffs, key);
        metrics.Counter("learner_snap_count", snapshots, key);
        if (learner is not null)
            metrics.Gauge("learner_backlog_bytes", learner.WaitingBytes, key);

        // Lag is known only for a synchronized follower. Observers do not acknowledge proposals.
        if (learner is not { IsObserver: false, Stage: >= LearnerStage.Synchronized })
            return;

        Zxid last = peer.History.Last;
        Zxid reached = learner.Acknowledged > learner.SentTo ? learner.Acknowledged : learner.SentTo;
        metrics.Gauge("learner_lag_transactions", reached >= last ? 0 : last.Counter - (reached.Epoch == last.Epoch ? reached.Counter : 0), key);
        metrics.Gauge("learner_lag_time", learner.Timer.Age(peer.Now), key);
    }
}
