using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

public sealed class ProcessEnsembleTests
{
    [Fact]
    public async Task Writes_through_any_member_are_readable_on_all_and_the_digests_match()
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new(), TestContext.Current.CancellationToken);
        List<RawClient> clients = [];
        foreach (MemberProcess member in ensemble.Members)
            clients.Add(await EnsembleInspector.ConnectAsync(member));
        for (int i = 0; i < clients.Count; i++)
            await EnsembleInspector.CreateManyAsync(clients[i], $"/from-{i}", 500);

        foreach (RawClient client in clients)
        {
            await EnsembleInspector.SyncAsync(client);
            for (int i = 0; i < clients.Count; i++)
                Assert.Equal(500, (await EnsembleInspector.ChildrenAsync(client, $"/from-{i}")).Length);
        }

        Assert.True(await EnsembleInspector.HaveOneTreeAsync(ensemble) > 0);
        clients.ForEach(static client => client.Dispose());
    }

    [Fact]
    public async Task Four_letter_commands_report_each_members_role()
    {
        ProcessEnsembleOptions options = new()
        {
            Kinds = [MemberKind.Current, MemberKind.Current, MemberKind.Current, MemberKind.Current],
            Observers = new HashSet<long> { 4 },
        };
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, TestContext.Current.CancellationToken);
        MemberProcess leader = await ensemble.ServesAsync(TestContext.Current.CancellationToken);
        await Eventually.HoldsAsync(
            async () => (await leader.SendCommandAsync("mntr")).Contains("zk_synced_observers\t1", StringComparison.Ordinal), ensemble.ToString);

        string leading = await leader.SendCommandAsync("mntr");
        foreach (string line in new[] { "server_state\tleader", "peer_state\tleading - broadcast", "quorum_size\t3", "synced_followers\t2", "learners\t3", "pending_syncs\t0" })
            Assert.Contains($"zk_{line}\n", leading, StringComparison.Ordinal);

        // The only proposal so far is the one that assigned the ensemble's identity.
        Assert.Matches(@"\nProposal sizes last/min/max: (\d+)/\1/\1\n", await leader.SendCommandAsync("srvr"));

        string observing = await ensemble.Members[3].SendCommandAsync("mntr");
        Assert.Contains($"zk_observer_master_id\t{leader.Id}\n", observing, StringComparison.Ordinal);
        Assert.Contains("Mode: observer\n", await ensemble.Members[3].SendCommandAsync("stat"), StringComparison.Ordinal);

        string configuration = await ensemble.Members[3].SendCommandAsync("conf");
        Assert.EndsWith($"peerType=1\nmembership: \n{string.Join('\n', ensemble.Lines.Select(Full))}\nversion=0", configuration, StringComparison.Ordinal);

        // Without a quorum, a member reports that it is not serving.
        foreach (MemberProcess member in ensemble.Members.Where(member => member.Id is 1 or 2))
            await member.KillAsync();
        await Eventually.HoldsAsync(
            async () => await ensemble.Members[2].SendCommandAsync("srvr") == "This ZooKeeper instance is not currently serving requests\n",
            ensemble.ToString);
        Assert.Equal(("null", "imok"), (await ensemble.Members[2].SendCommandAsync("isro"), await ensemble.Members[2].SendCommandAsync("ruok")));
    }

    [Fact]
    public async Task A_member_with_weight_zero_never_leads_and_does_not_count_towards_the_quorum()
    {
        ProcessEnsembleOptions options = new()
        {
            Kinds = [MemberKind.Current, MemberKind.Apache, MemberKind.Current],
            Configuration = new Dictionary<string, string> { ["group.1"] = "1:2:3", ["weight.1"] = "1", ["weight.2"] = "1", ["weight.3"] = "0" },
        };
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, TestContext.Current.CancellationToken);
        MemberProcess weightless = ensemble.Members[2];
        for (int round = 0; round < 3; round++)
        {
            // With equal weights, this member would be elected, because it has the highest ID.
            MemberProcess leader = await ensemble.ServesAsync(TestContext.Current.CancellationToken);
            Assert.NotEqual(weightless, leader);
            using (RawClient client = await EnsembleInspector.ConnectAsync(weightless))
                await EnsembleInspector.CreateAsync(client, $"/with-{round}");

            await weightless.KillAsync();
            using (RawClient client = await EnsembleInspector.ConnectAsync(leader))
                await EnsembleInspector.CreateAsync(client, $"/without-{round}");
            weightless.Start();
            await ensemble.ServesAsync(TestContext.Current.CancellationToken);

            // Two of three members are not a quorum if one of them has weight zero.
            await leader.KillAsync();
            MemberProcess other = ensemble.Members.First(member => member != leader && member != weightless);
            await Eventually.HoldsAsync(
                async () => await other.ModeAsync() is null && await weightless.ModeAsync() is null, ensemble.ToString);
            leader.Start();
        }

        await ensemble.ServesAsync(TestContext.Current.CancellationToken);
    }

    private static string Full(string line) => line.EndsWith(":observer", StringComparison.Ordinal) ? line : line + ":participant";
}
