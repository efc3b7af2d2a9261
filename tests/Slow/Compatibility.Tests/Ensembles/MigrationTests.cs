using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>
/// Follows <c>docs/server/migrating-from-apache.md</c>. Three Apache servers with Debian's configuration are replaced one at a time by
/// Coordination servers, and then rolled back, while clients write.
/// </summary>
public sealed class MigrationTests
{
    private const string StockConfiguration = "/etc/zookeeper/conf_example/zoo.cfg";
    private const string Before = "/before";

    /// <param name="emptied">Whether each new server starts with an empty data directory instead of the existing one.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Replacing_Apache_servers_one_at_a_time_loses_no_write_and_no_session(bool emptied)
    {
        Peers.Require(Peer.Apache);
        int passes = TestScale.Of(quick: 1, middle: 1, full: 5);
        bool goesBack = TestScale.Of(quick: 0, middle: 1, full: 1) == 1;
        ProcessEnsembleOptions options = new()
        {
            Kinds = [MemberKind.Apache, MemberKind.Apache, MemberKind.Apache],
            Template = StockConfiguration,
        };
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(options, Cancellation);
        using (RawClient client = await EnsembleInspector.ConnectAsync(ensemble.Members[0]))
            await EnsembleInspector.CreateManyAsync(client, Before, 100);
        List<string> before = await TreeAsync(ensemble.Members[0], Before);

        await using MigrationLoad load = await MigrationLoad.StartAsync(ensemble.ConnectionString);
        for (int pass = 1; pass <= passes; pass++)
        {
            await ExchangeAsync(ensemble, load, MemberKind.Current, emptied);
            await EnsembleInspector.ApacheOpensAllAsync(ensemble);
            if (goesBack)
                await ExchangeAsync(ensemble, load, MemberKind.Apache, emptied);
        }

        foreach (MemberProcess member in ensemble.Members)
            Assert.Equal(before, await TreeAsync(member, Before));
        TestReport.Line($"migration: {(goesBack ? 6 : 3) * passes} servers replaced, {load}");
    }

    /// <summary>Replaces the followers first and the leader last. After each replacement, waits until all members have caught up.</summary>
    private static async Task ExchangeAsync(ProcessEnsemble ensemble, MigrationLoad load, MemberKind kind, bool emptied)
    {
        load.Resume();
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        foreach (MemberProcess member in ensemble.Members.Where(member => member != leader).Append(leader))
        {
            await load.ProceedsAsync();
            Assert.True(await member.StopAsync(), member.ToString());
            if (emptied)
                Directory.Delete(Path.Combine(member.DataDirectory, "version-2"), recursive: true);
            member.Kind = kind;
            member.Start();
            await ensemble.ServesAsync(Cancellation);
        }

        await load.PauseAsync();
        foreach (MemberProcess member in ensemble.Members)
            await load.VerifyAsync(member);
    }

    private static async Task<List<string>> TreeAsync(MemberProcess member, string root)
    {
        using RawClient client = await EnsembleInspector.ConnectAsync(member);
        await EnsembleInspector.SyncAsync(client);
        return await EnsembleInspector.TreeAsync(client, root);
    }
}
