using System.Net;
using Coordination.Protocol;
using Coordination.Server.Tests.Runtime.Peers;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Ensemble;

/// <summary>Ensembles of one Coordination server and two Apache servers.</summary>
public sealed class ApacheEnsembleTests
{
    [Theory]
    [InlineData(1, 2, 3, PeerState.Following)]
    [InlineData(9, 1, 2, PeerState.Leading)]
    internal async Task A_mixed_ensemble_replicates_the_same_tree_under_an_Apache_or_a_Coordination_leader(
        long coordination, long second, long third, PeerState role)
    {
        Dictionary<long, int> clientPorts = new() { [second] = LoopbackPort.Free(), [third] = LoopbackPort.Free() };
        QuorumConfiguration configuration = QuorumConfiguration.Parse(string.Join(
            '\n', new[] { coordination, second, third }.Select(static id => $"server.{id}=127.0.0.1:{LoopbackPort.Free()}:{LoopbackPort.Free()}")) + "\nversion=0");
        await using TestEnsemble ensemble = new(configuration, coordination) { Tick = 500 };
        TestMember member = ensemble.Members[0];
        await ensemble.StartAsync();
        await using MemberProcess first = Start(second, clientPorts[second], configuration);

        // Start only one Apache server at first, because two would form a quorum and might not wait for the Coordination member's vote.
        await ServesAsync(member, first);
        await using MemberProcess other = Start(third, clientPorts[third], configuration);
        await ServesAsync(member, first, other);
        Assert.Equal(role, await member.InspectAsync(static replica => replica.Status.State));

        using RawClient client = await member.ConnectAsync();
        await EnsembleTests.CreateManyAsync(client, "ours", 1_000);
        using RawClient apache = await ConnectAsync(clientPorts[second]);
        await EnsembleTests.CreateManyAsync(apache, "theirs", 1_000);
        using RawClient others = await ConnectAsync(clientPorts[third]);
        await EnsembleTests.CreateManyAsync(others, "others", 1_000);
        await AllReadAsync(client, apache, others);
        await WriteByAddressAsync(apache);

        // The member must catch up after a restart.
        await member.KillAsync();
        using RawClient again = await ConnectAsync(clientPorts[second]);
        await EnsembleTests.CreateManyAsync(again, "meanwhile", 1_000);
        await member.StartAsync();
        await ServesAsync(member, first, other);
        using RawClient back = await member.ConnectAsync();
        await ReadsAsync(back, "/meanwhile999");
        await EnsembleTests.CreateManyAsync(back, "back", 100);
        Assert.Equal(0, await member.InspectAsync(static replica => replica.Statistics.DigestMismatches));
    }

    private static async Task ServesAsync(TestMember member, params MemberProcess[] others) => await Eventually.HoldsAsync(
        () => member.InspectAsync(static replica => replica.IsServing),
        () => $"{string.Join('\n', member.Log.TakeLast(60))}\n{string.Join('\n', (object[])others)}");

    private static async Task AllReadAsync(params RawClient[] clients)
    {
        foreach (RawClient client in clients)
        {
            foreach (string path in new[] { "/ours999", "/theirs999", "/others999" })
                await ReadsAsync(client, path);
        }
    }

    /// <summary>
    /// Writes to a znode whose ACL permits only the client's IP address. The client has nine identities, and Apache forwards them in hash
    /// table order, so the IP identity is rarely the first.
    /// </summary>
    private static async Task WriteByAddressAsync(RawClient client)
    {
        for (int i = 0; i < 8; i++)
            await client.CallAsync(OpCode.Auth, new AuthPacket(0, "digest", [(byte)('a' + i), (byte)':', (byte)'p']));
        Acl[] local = [new(Permissions.All, "ip", "127.0.0.0/8")];
        RawReply created = await client.CallAsync(OpCode.Create, new CreateRequest("/local", [], local, CreateMode.Persistent));
        Assert.Equal(ErrorCode.Ok, created.Header.Error);
        Assert.Equal(ErrorCode.Ok, (await client.CallAsync(OpCode.SetData, new SetDataRequest("/local", [1], -1))).Header.Error);
    }

    private static async Task ReadsAsync(RawClient client, string path)
    {
        RawReply reply = await client.CallAsync(OpCode.Sync, new SyncRequest("/"));
        Assert.Equal(ErrorCode.Ok, reply.Header.Error);
        Assert.Equal([1], await client.ReadAsync(path));
    }

    private static Task<RawClient> ConnectAsync(int port) => RawClient.ConnectWhenServingAsync(
        new IPEndPoint(IPAddress.Loopback, port), TestMember.SessionTimeout, () => $"no server serves port {port}");

    private static MemberProcess Start(long id, int clientPort, QuorumConfiguration configuration) => MemberProcess.StartApache(
        id,
        clientPort,
        [.. configuration.Members.Select(static member => $"server.{member.Id}={member}")],
        new() { Steady = false, Configuration = new Dictionary<string, string> { ["maxSessionTimeout"] = $"{TestMember.SessionTimeout}" } });
}
