using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;

namespace Coordination.Server.Tests.Consensus.Integrity;

/// <summary>
/// Tests restarts with a changed member list. Servers 1 to 3 form the original ensemble, and the simulation checks that a quorum of those
/// three has every committed entry.
/// </summary>
public sealed class StoredMembersTests
{
    private static readonly int[] Sizes = [1, 3, 5, 7];

    [Fact]
    public void Members_without_data_form_an_ensemble_only_when_all_of_them_are_running()
    {
        SimulatedEnsemble cluster = NewCluster();
        Start(cluster[1], listed: 3);
        Start(cluster[2], listed: 3);
        AssertNoLeaderForAMinute(cluster);

        Start(cluster[3], listed: 3);
        cluster.Settle();
    }

    [Fact]
    public void Member_without_data_does_not_form_a_quorum_with_a_member_that_has_data()
    {
        SimulatedEnsemble cluster = NewCluster();
        cluster[1].Start();
        cluster[2].Start();
        Write(cluster, 1);
        cluster.Crash(cluster[2]);
        cluster.Crash(cluster[1]);

        Start(cluster[1], listed: 3);
        Start(cluster[3], listed: 3);
        AssertNoLeaderForAMinute(cluster);

        Start(cluster[2], listed: 3);
        cluster.Settle();
        Assert.Single(cluster[3].Tree);
    }

    [Fact]
    public void Members_without_data_elect_no_leader_while_their_member_lists_differ()
    {
        SimulatedEnsemble cluster = NewCluster();
        Start(cluster[1], listed: 5);
        Start(cluster[2], listed: 3);
        Start(cluster[3], listed: 3);

        AssertNoLeaderForAMinute(cluster);
        Assert.Contains(cluster[2].Trace, static line => line.Contains("VotersDiffer 1 it lists servers 1, 2, 3, 4, 5", StringComparison.Ordinal));
    }

    [Fact]
    public void New_server_adopts_the_member_list_of_a_restored_ensemble()
    {
        const int Restored = 60_000_000;
        SimulatedEnsemble cluster = NewCluster();
        QuorumConfiguration stored = ListOf(3).WithVersion(Zxid.Create(Restored, 0).Value);
        cluster[1].Start(new ZabStart(Zxid.Zero, Restored, Restored, stored));
        Start(cluster[4], listed: 7);

        cluster.Until(() => cluster[4].Core!.Membership.Committed.Version == stored.Version, "the stored list");
    }

    [Fact]
    public void History_never_forks_under_random_member_lists_crashes_and_partitions()
    {
        for (int seed = 0; seed < 12; seed++)
        {
            SimulatedEnsemble cluster = NewCluster(seed);
            int listed = 3;
            for (int round = 1; round <= 60; round++)
            {
                // Vary the member list only after server 1 has stored one on disk. Until then, server 1 cannot tell a list that contains
                // only itself from the first start of a new ensemble.
                if (cluster[1].Disk.Committed is not null && cluster.Check.CommittedCount > 0 && cluster.Random.Next(4) == 0)
                    listed = Sizes[cluster.Random.Next(Sizes.Length)];
                Disturb(cluster, listed);
                foreach (SimulatedPeer leader in cluster.Peers.Where(static peer => peer.IsLeader))
                    leader.Propose((round * 10) + leader.Sid);
                for (int steps = cluster.Random.Next(150); steps > 0; steps--)
                    cluster.Step();
            }

            cluster.HealAll();
            foreach (SimulatedPeer peer in cluster.Peers.Where(static peer => peer.Core is not null))
                cluster.Crash(peer);
            foreach (SimulatedPeer peer in cluster.Peers.Take(cluster.Check.CommittedCount > 0 ? 7 : 3))
                Start(peer, cluster.Check.CommittedCount > 0 ? 7 : 3);
            Write(cluster, 1000);
        }
    }

    private static SimulatedEnsemble NewCluster(int seed = 0) =>
        new(voters: 3, observers: 4, seed, static options => options with { ReconfigEnabled = true, StoresMembers = true });

    private static QuorumConfiguration ListOf(int count) => new SimulatedEnsemble(count).Configuration;

    private static void Start(SimulatedPeer peer, int listed)
    {
        PeerDisk disk = peer.Disk;
        bool isBlank = disk.Last == Zxid.Zero && disk.CurrentEpoch == 0;
        peer.Start(new ZabStart(disk.Last, disk.AcceptedEpoch, disk.CurrentEpoch, disk.Committed ?? ListOf(listed), disk.Proposed)
        {
            IsTrusted = !isBlank,
            MayBootstrap = isBlank,
        });
    }

    /// <summary>Injects faults. Running servers keep the member list that they started with, as during a rolling update.</summary>
    private static void Disturb(SimulatedEnsemble cluster, int listed)
    {
        SimulatedPeer chosen = cluster[cluster.Random.Next(1, 8)];
        int fault = cluster.Random.Next(4);
        if (fault == 0)
            cluster.Cut(chosen.Sid, cluster.Random.Next(1, 8));
        else if (fault == 1)
            cluster.HealAll();
        else if (chosen.Core is not null)
            cluster.Crash(chosen);
        foreach (SimulatedPeer peer in cluster.Peers.Take(listed).Where(peer => peer.Core is null && cluster.Random.Next(3) > 0))
            Start(peer, listed);
    }

    private static void Write(SimulatedEnsemble cluster, long number)
    {
        cluster.Settle();
        cluster.Leader!.Propose(number);
        cluster.Settle();
    }

    private static void AssertNoLeaderForAMinute(SimulatedEnsemble cluster)
    {
        long end = cluster.Now + 60_000;
        cluster.Until(() => cluster.Leader is not null || cluster.Now >= end, "a minute");
        Assert.Null(cluster.Leader);
    }
}
