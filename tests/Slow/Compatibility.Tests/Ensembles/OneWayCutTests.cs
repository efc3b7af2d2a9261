using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>Tests one-way partitions, in which one side still receives traffic and therefore considers the other side healthy.</summary>
public sealed class OneWayCutTests
{
    [Fact]
    public async Task A_one_way_partition_of_the_leader_in_either_direction_causes_a_leader_change()
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProcessEnsemble ensemble = await StartAsync(network, syncLimit: 5);
        foreach (bool isHeard in (bool[])[false, true])
        {
            MemberProcess old = await ensemble.ServesAsync(Cancellation);
            MemberProcess[] others = [.. ensemble.Members.Where(member => member != old)];
            foreach (MemberProcess other in others)
                await (isHeard ? network.SilenceAsync(other.Id, by: old.Id) : network.SilenceAsync(old.Id, by: other.Id));
            await Eventually.HoldsAsync(
                async () => (await Task.WhenAll(others.Select(static other => other.ModeAsync(Cancellation)))).Order(StringComparer.Ordinal).SequenceEqual(["follower", "leader"]),
                ensemble.ToString);
            ZnodePath path = $"/heard-{isHeard}";

            // Uses a client that reconnects, because these members have short timeouts that a busy machine can trigger.
            await using (CoordinationClient client = ClientOf(others[0]))
                await ReconfigurationTests.WriteAsync(client, path);

            await network.HealAsync();
            await ensemble.ServesAsync(Cancellation);
            await using CoordinationClient late = ClientOf(old);
            await late.SyncAsync(ZnodePath.Root, Cancellation);
            Assert.NotNull(await late.TryGetAsync(path, Cancellation));
        }
    }

    [Fact]
    public async Task A_one_way_partition_of_a_follower_in_either_direction_does_not_cause_a_leader_change()
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);

        // A syncLimit of four seconds prevents a leader change, even if a busy machine stalls a member for a second.
        await using ProcessEnsemble ensemble = await StartAsync(network, syncLimit: 20);
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        MemberProcess[] followers = [.. ensemble.Members.Where(member => member != leader)];
        using RawClient client = await EnsembleInspector.ConnectAsync(followers[1]);
        foreach (bool isHeard in (bool[])[false, true])
        {
            await (isHeard ? network.SilenceAsync(leader.Id, by: followers[0].Id) : network.SilenceAsync(followers[0].Id, by: leader.Id));
            await Eventually.HoldsAsync(async () => await followers[0].ModeAsync(Cancellation) is null, ensemble.ToString);

            // The partitioned follower keeps starting elections, and its votes still reach the other members.
            for (int i = 0; i < 20; i++)
            {
                await EnsembleInspector.CreateAsync(client, $"/heard-{isHeard}-{i}");
                await Task.Delay(100, Cancellation);
            }

            await network.HealAsync();
            Assert.Same(leader, await ensemble.ServesAsync(Cancellation));
        }

        // All writes are in one epoch, so the leader never changed.
        RawReply first = await client.CallAsync(OpCode.Exists, new ExistsRequest("/heard-False-0", false));
        RawReply last = await client.CallAsync(OpCode.Exists, new ExistsRequest("/heard-True-19", false));
        Assert.Equal(EpochOf(first), EpochOf(last));
    }

    private static int EpochOf(RawReply reply) => new Zxid(reply.As<ExistsResponse>().Stat.Czxid).Epoch;

    private static CoordinationClient ClientOf(MemberProcess member) => new(new CoordinationOptions { ConnectionString = member.ConnectionString });

    private static Task<ProcessEnsemble> StartAsync(DividedNetwork network, int syncLimit) => ProcessEnsemble.StartAsync(
        new ProcessEnsembleOptions
        {
            Network = network,
            Steady = false,
            TickTime = 200,
            Configuration = new Dictionary<string, string>
            {
                ["initLimit"] = "10",
                ["syncLimit"] = $"{syncLimit}",

                // With the default maximum timeout of 20 ticks, sessions could expire while the leader is being replaced.
                ["maxSessionTimeout"] = "60000",
            },
        },
        Cancellation);
}
