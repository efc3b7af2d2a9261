using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Consensus.Election;

public sealed class ElectionPropertyTests
{
    private static readonly int Seeds = ProofScale.Of(40, 400, 5000);

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    [InlineData(7)]
    public void Best_candidate_wins_within_400_ms_without_faults(int voters)
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            var random = new Random(seed);
            var world = new ElectionWorld(voters, seed);
            foreach (ElectingPeer peer in world.Peers.Values)
            {
                int epoch = random.Next(3);
                peer.Recover(epoch, Zxid.Create(epoch, (uint)random.Next(3)));
            }

            long best = world.Peers.Values.Aggregate(static (one, other) => other.Initial.IsBetterThan(one.Initial) ? other : one).Id;
            foreach (long id in world.Peers.Keys)
                world.At(0, () => world.Start(id));
            world.RunUntil(400, () => world.IsSettled(world.Peers.Keys));
            Assert.True(world.IsSettled(world.Peers.Keys), $"seed {seed}: not settled");
            Assert.Equal(best, Assert.Single(world.Leaders).Value);
        }
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    [InlineData(7)]
    public void No_round_elects_two_leaders_unless_a_server_restarts(int voters)
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            ElectionWorld world = Disturbed(voters, seed, mayCrash: false);
            foreach ((long round, Dictionary<long, SortedSet<long>> leaders) in world.Outcomes)
                Assert.True(leaders.Values.Count(followers => followers.Count > voters / 2) <= 1, $"seed {seed}, round {round}");
        }
    }

    /// <summary>
    /// The simulation also checks at every step that no epoch has two leaders and that each leader is the best candidate of a quorum.
    /// </summary>
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    [InlineData(7)]
    public void Majority_follows_one_leader_after_the_network_heals(int voters)
    {
        int elections = 0;
        int changes = 0;
        for (int seed = 0; seed < Seeds; seed++)
        {
            ElectionWorld world = Disturbed(voters, seed, mayCrash: true);
            var random = new Random(seed);
            long[] majority = [.. world.Peers.Keys.OrderBy(_ => random.Next()).Take((voters / 2) + 1)];
            world.LostPerMille = 0;
            world.Heal();
            foreach (long id in world.Peers.Keys.Except(majority))
                world.Crash(id);
            foreach (long id in majority.Where(id => !world.Peers[id].IsUp))
                world.Start(id);

            long healed = world.Now;
            world.RunUntil(healed + 60_000, () => world.IsSettled(majority));
            Assert.True(
                world.IsSettled(majority),
                $"seed {seed}: {string.Join("\n", majority.Select(id => $"{id}: {world.Peers[id].Election}"))}");
            elections += world.Elections;
            changes += world.Leaders.Count;
        }

        // Guards against a run in which the faults caused too few elections to test anything.
        Assert.True(elections > 10 * Seeds && changes > 2 * Seeds, $"{elections} elections, {changes} leaders");
    }

    [Fact]
    public void The_same_seed_gives_the_same_history()
    {
        for (int seed = 0; seed < 20; seed++)
            Assert.Equal(Trace(), Trace());

        static string Trace()
        {
            ElectionWorld world = Disturbed(5, 11, mayCrash: true);
            return $"{world.Now} {world.Elections} {string.Join(',', world.Leaders)} {string.Join('\n', world.Peers.Values.Select(peer => peer.Election))}";
        }
    }

    /// <summary>Runs an ensemble through 25 random steps that inject or heal faults.</summary>
    private static ElectionWorld Disturbed(int voters, int seed, bool mayCrash)
    {
        var random = new Random(seed);
        var world = new ElectionWorld(voters, seed)
        {
            LostPerMille = random.Next(4) * 60,
            RepeatedPerMille = random.Next(3) * 100,
            MaxLatency = random.Next(3) switch { 0 => 2, 1 => 30, _ => 300 },
        };
        world.StartAll();
        for (int i = 0; i < 25; i++)
        {
            world.RunUntil(world.Now + random.Next(1500));
            long one = Any();
            long other = Any();
            switch (random.Next(6))
            {
                case 0 when mayCrash:
                    world.Crash(one);
                    break;
                case 1 or 2 when mayCrash && world.Peers.Values.FirstOrDefault(static peer => !peer.IsUp) is { } down:
                    world.Start(down.Id);
                    break;
                case 3 when one != other:
                    world.Cut(one, other);
                    break;
                case 4 when one != other:
                    world.Separate(one, other);
                    break;
                case 5 when random.Next(2) == 0:
                    world.Heal();
                    break;
                default:
                    break;
            }
        }

        return world;

        long Any() => world.Peers.GetKeyAtIndex(random.Next(voters));
    }
}
