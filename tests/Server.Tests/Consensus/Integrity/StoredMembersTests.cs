using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.World;

namespace Coordination.Server.Tests.Consensus;

/// <summary>
/// The configured voters can differ at each start. Servers 1 to 3 form the original ensemble, and the simulation checks every commit
/// against their quorum.
/// </summary>
public sealed class StoredMembersTests
{
    private static readonly int[] Sizes = [1, 3, 5, 7];

    [Fact]
    public void Empty_members_form_an_ensemble_only_when_all_of_them_are_running()
    {
        SmallWorld world = NewWorld();
        Start(world[1], listed: 3);
        Start(world[2], listed: 3);
        AssertNoLeaderForAMinute(world);

        Start(world[3], listed: 3);
        world.Settle();
    }

    [Fact]
    public void An_empty_member_does_not_complete_the_quorum_of_a_member_with_history()
    {
        SmallWorld world = NewWorld();
        world[1].Start();
        world[2].Start();
        Write(world, 1);
        world.Crash(world[2]);
        world.Crash(world[1]);

        Start(world[1], listed: 3);
        Start(world[3], listed: 3);
        AssertNoLeaderForAMinute(world);

        Start(world[2], listed: 3);
        world.Settle();
        Assert.Single(world[3].Tree);
    }

    [Fact]
    public void Empty_members_ignore_each_other_while_their_member_lists_differ()
    {
        SmallWorld world = NewWorld();
        Start(world[1], listed: 5);
        Start(world[2], listed: 3);
        Start(world[3], listed: 3);

        AssertNoLeaderForAMinute(world);
        Assert.Contains(world[2].Trace, static line => line.Contains("VotersDiffer 1 it lists servers 1, 2, 3, 4, 5", StringComparison.Ordinal));
    }

    [Fact]
    public void New_server_adopts_the_member_list_of_a_restored_ensemble()
    {
        const int Restored = 60_000_000;
        SmallWorld world = NewWorld();
        QuorumConfiguration stored = ListOf(3).WithVersion(Zxid.Create(Restored, 0).Value);
        world[1].Start(new ZabStart(Zxid.Zero, Restored, Restored, stored));
        Start(world[4], listed: 7);

        world.Until(() => world[4].Core!.Membership.Committed.Version == stored.Version, "the stored list");
    }

    [Fact]
    public void History_never_forks_under_random_member_lists_crashes_and_partitions()
    {
        for (int seed = 0; seed < 12; seed++)
        {
            SmallWorld world = NewWorld(seed);
            int listed = 3;
            for (int round = 1; round <= 60; round++)
            {
                // Until server 1 has stored a member list, it cannot tell a list that contains only itself from a first start.
                if (world[1].Disk.Committed is not null && world.Check.CommittedCount > 0 && world.Chance.Next(4) == 0)
                    listed = Sizes[world.Chance.Next(Sizes.Length)];
                Disturb(world, listed);
                foreach (WorldPeer leader in world.Peers.Where(static peer => peer.IsLeader))
                    leader.Propose((round * 10) + leader.Sid);
                for (int steps = world.Chance.Next(150); steps > 0; steps--)
                    world.Step();
            }

            world.HealAll();
            foreach (WorldPeer peer in world.Peers.Where(static peer => peer.Core is not null))
                world.Crash(peer);
            foreach (WorldPeer peer in world.Peers.Take(world.Check.CommittedCount > 0 ? 7 : 3))
                Start(peer, world.Check.CommittedCount > 0 ? 7 : 3);
            Write(world, 1000);
        }
    }

    private static SmallWorld NewWorld(int seed = 0) =>
        new(voters: 3, observers: 4, seed, static options => options with { ReconfigEnabled = true, StoresMembers = true });

    private static QuorumConfiguration ListOf(int count) => new SmallWorld(count).Configuration;

    private static void Start(WorldPeer peer, int listed)
    {
        PeerDisk disk = peer.Disk;
        bool isBlank = disk.Last == Zxid.Zero && disk.CurrentEpoch == 0;
        peer.Start(new ZabStart(disk.Last, disk.AcceptedEpoch, disk.CurrentEpoch, disk.Committed ?? ListOf(listed), disk.Proposed)
        {
            IsTrusted = !isBlank,
            MayBootstrap = isBlank,
        });
    }

    /// <summary>Running servers keep the list that they started with, as during a rolling update.</summary>
    private static void Disturb(SmallWorld world, int listed)
    {
        WorldPeer chosen = world[world.Chance.Next(1, 8)];
        int fault = world.Chance.Next(4);
        if (fault == 0)
            world.Cut(chosen.Sid, world.Chance.Next(1, 8));
        else if (fault == 1)
            world.HealAll();
        else if (chosen.Core is not null)
            world.Crash(chosen);
        foreach (WorldPeer peer in world.Peers.Take(listed).Where(peer => peer.Core is null && world.Chance.Next(3) > 0))
            Start(peer, listed);
    }

    private static void Write(SmallWorld world, long number)
    {
        world.Settle();
        world.Leader!.Propose(number);
        world.Settle();
    }

    private static void AssertNoLeaderForAMinute(SmallWorld world)
    {
        long end = world.Now + 60_000;
        world.Until(() => world.Leader is not null || world.Now >= end, "a minute");
        Assert.Null(world.Leader);
    }
}
