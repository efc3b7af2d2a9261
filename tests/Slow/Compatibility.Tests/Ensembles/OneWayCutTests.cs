using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>Links that carry one way only: one side hears everything and is not heard, and takes the other for well.</summary>
public sealed class OneWayCutTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_leader_that_is_not_heard_or_does_not_hear_is_replaced_by_one_of_the_others()
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);
        await using ProgramEnsemble ensemble = await StartAsync(network, syncLimit: 5);
        foreach (bool isHeard in (bool[])[false, true])
        {
            ProgramMember old = await ensemble.ServesAsync(Cancellation);
            ProgramMember[] others = [.. ensemble.Members.Where(member => member != old)];
            foreach (ProgramMember other in others)
                await (isHeard ? network.SilenceAsync(other.Id, by: old.Id) : network.SilenceAsync(old.Id, by: other.Id));
            await Eventually.HoldsAsync(
                async () => (await Task.WhenAll(others.Select(static other => other.ModeAsync(Cancellation)))).Order(StringComparer.Ordinal).SequenceEqual(["follower", "leader"]),
                Hang.Limit, ensemble.ToString, Cancellation);
            ZnodePath path = $"/heard-{isHeard}";

            // Clients that come again: these members soon give each other up, and may do so on a busy machine.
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
    public async Task A_follower_that_does_not_hear_its_leader_or_is_not_heard_takes_it_from_nobody()
    {
        await using DividedNetwork network = await DividedNetwork.CreateAsync(3);

        // Four seconds: one leader is to last for the whole test, and on a busy machine members stand still for a second.
        await using ProgramEnsemble ensemble = await StartAsync(network, syncLimit: 20);
        ProgramMember leader = await ensemble.ServesAsync(Cancellation);
        ProgramMember[] followers = [.. ensemble.Members.Where(member => member != leader)];
        using RawClient client = await EnsembleLook.ConnectAsync(followers[1]);
        foreach (bool isHeard in (bool[])[false, true])
        {
            await (isHeard ? network.SilenceAsync(leader.Id, by: followers[0].Id) : network.SilenceAsync(followers[0].Id, by: leader.Id));
            await Eventually.HoldsAsync(
                async () => await followers[0].ModeAsync(Cancellation) is null, Hang.Limit, ensemble.ToString, Cancellation);

            // It asks for another leader with every attempt, and the others hear it.
            for (int i = 0; i < 20; i++)
            {
                await EnsembleLook.CreateAsync(client, $"/heard-{isHeard}-{i}");
                await Task.Delay(100, Cancellation);
            }

            await network.HealAsync();
            Assert.Same(leader, await ensemble.ServesAsync(Cancellation));
        }

        // All of it is of one epoch.
        RawReply first = await client.CallAsync(OpCode.Exists, new ExistsRequest("/heard-False-0", false));
        RawReply last = await client.CallAsync(OpCode.Exists, new ExistsRequest("/heard-True-19", false));
        Assert.Equal(EpochOf(first), EpochOf(last));
    }

    private static int EpochOf(RawReply reply) => new Zxid(reply.As<ExistsResponse>().Stat.Czxid).Epoch;

    private static CoordinationClient ClientOf(ProgramMember member) => new(new CoordinationOptions { ConnectionString = member.ConnectionString });

    private static Task<ProgramEnsemble> StartAsync(DividedNetwork network, int syncLimit) => ProgramEnsemble.StartAsync(
        new ProgramEnsembleOptions
        {
            Network = network,
            Steady = false,
            TickTime = 200,
            Configuration = new Dictionary<string, string>
            {
                ["initLimit"] = "10",
                ["syncLimit"] = $"{syncLimit}",

                // Twenty ticks would be no longer than it takes to give a leader up.
                ["maxSessionTimeout"] = "60000",
            },
        },
        Cancellation);
}
