using Coordination.Server.Consensus;
using Coordination.Server.Tests.Consensus.Cluster;
using Coordination.Testing;

namespace Coordination.Server.Tests.Consensus;

/// <summary>
/// Runs <see cref="SimulatedEnsemble"/> under random schedules of messages, disk writes, crashes and partitions, and checks the invariants at each
/// step.
/// </summary>
public sealed class RandomScheduleTests(ITestOutputHelper output)
{
    private static int Seeds => TestScale.Of("ZAB_SEEDS", 30, 300, 300);

    private static int FirstSeed => int.TryParse(Environment.GetEnvironmentVariable("ZAB_FIRST"), out int first) ? first : 1;

    [Fact]
    public void Three_servers_elect_a_leader_and_all_apply_its_writes()
    {
        var cluster = new SimulatedEnsemble(voters: 3, seed: 1);
        cluster.StartAll();
        cluster.Settle();
        for (int i = 1; i <= 10; i++)
            cluster.Leader!.Propose(i);
        cluster.Settle();
        Assert.Equal(10, cluster.Check.CommittedCount);
        Assert.All(cluster.Peers, static peer => Assert.Equal(10, peer.Tree.Count));
    }

    [Fact]
    public void Random_schedules_lose_no_commit_and_keep_all_servers_consistent()
    {
        SortedDictionary<string, int> probes = new(StringComparer.Ordinal);
        long committed = 0;
        long epochs = 0;
        for (int seed = FirstSeed; seed < FirstSeed + Seeds; seed++)
        {
            var run = new RandomRun(seed);
            try
            {
                run.Go();
            }
            catch (Exception failure)
            {
                output.WriteLine($"seed {seed}: {string.Join("; ", run.Cluster.Peers)}");
                foreach (SimulatedPeer peer in run.Cluster.Peers)
                    output.WriteLine($"--- {peer.Sid}{Environment.NewLine}{string.Join(Environment.NewLine, peer.Trace.TakeLast(40))}");
                Assert.Fail($"seed {seed}: {failure}");
            }

            committed += run.Cluster.Check.CommittedCount;
            epochs += run.Cluster.Check.Epochs;
            foreach (string probe in run.Cluster.Check.Probes)
                probes[probe] = probes.GetValueOrDefault(probe) + 1;
        }

        output.WriteLine($"{committed} commits, {epochs} epochs; {string.Join(", ", probes)}");

        // The test proves little unless the schedules produced each of these packet types.
        Assert.All(
            (string[])["Diff", "Truncate", "Snapshot", "Inform", "NewLeader", "UpToDate"],
            probe => Assert.True(probes.GetValueOrDefault(probe) > 0, probe));
    }
}
