using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>A read-only Apache ZooKeeper server rejects a write immediately, before it responds to earlier reads.</summary>
public sealed class ReadOnlyServerTests
{
    private static readonly ZnodeStat SomeStat = new(1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1);

    [Fact]
    public async Task A_rejected_write_can_overtake_a_read_without_ending_the_session()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static o => o.AllowReadOnly = true);
        Task<ZnodeStat?> reading = client.ExistsAsync("/x", Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptAsync();
        await peer.ReadFrameAsync();
        await peer.WriteAsync(new ConnectResponse(0, 60_000, 77, new byte[16], ReadOnly: true));
        int read = await peer.ExpectAsync(OpCode.Exists);

        Task<ZnodeStat> writing = client.SetAsync("/x", default, null, Cancellation).AsTask();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.SetData), ErrorCode.NotReadOnly);

        Assert.Equal(ErrorCode.NotReadOnly, (await Assert.ThrowsAsync<CoordinationException>(() => writing)).Code);
        await peer.ReplyAsync(read, new ExistsResponse(SomeStat));
        Assert.Equal(SomeStat, await reading);
        Assert.Equal(SessionState.ConnectedReadOnly, client.State);
    }

    [Fact]
    public async Task A_server_with_a_quorum_must_still_reject_writes_in_order()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString, static o => o.AllowReadOnly = true);
        Task<ZnodeStat?> reading = client.ExistsAsync("/x", Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ExpectAsync(OpCode.Exists);

        Task<ZnodeStat> writing = client.SetAsync("/x", default, null, Cancellation).AsTask();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.SetData), ErrorCode.NotReadOnly);

        Assert.Contains("out of order", (await Assert.ThrowsAsync<OutcomeUnknownException>(() => writing)).Message, StringComparison.Ordinal);
        using ScriptedServer.Peer next = await server.AcceptSessionAsync();
        await next.ReplyAsync(await next.ExpectAsync(OpCode.Exists), new ExistsResponse(SomeStat));
        Assert.Equal(SomeStat, await reading);
    }
}
