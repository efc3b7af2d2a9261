using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Client.Tests;

/// <summary>
/// Tests operations that a server is too old to support. Apache ZooKeeper rejects an unknown operation immediately, before it responds to
/// earlier requests, and closes the connection.
/// </summary>
public sealed class OldServerTests
{
    private static readonly ZnodeStat SomeStat = new(1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1);

    [Fact]
    public async Task An_unsupported_create_names_the_required_server_version_and_a_pending_read_is_retried()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<ZnodeStat?> looking = client.ExistsAsync("/x", Cancellation).AsTask();
        ScriptedServer.Peer old = await server.AcceptSessionAsync();
        await old.ReadRequestAsync();

        Task<Znode> creating = client.CreateAsync("/y", cancellationToken: Cancellation).AsTask();
        await old.ReplyAsync((await old.ReadRequestAsync()).Header.Xid, ErrorCode.Unimplemented, zxid: -1);
        ServerTooOldException rejection = await Assert.ThrowsAsync<ServerTooOldException>(() => creating);
        old.Dispose();
        using ScriptedServer.Peer next = await server.AcceptSessionAsync();
        (RequestHeader again, _) = await next.ReadRequestAsync();
        await next.ReplyAsync(again.Xid, new ExistsResponse(SomeStat));

        Assert.Equal(new Version(3, 5), rejection.MinimumVersion);
        Assert.Equal(OpCode.Exists, again.Type);
        Assert.Equal(SomeStat, await looking);
    }

    [Fact]
    public async Task An_unsupported_background_request_is_logged_with_the_servers_address()
    {
        var logger = new FakeLogger();
        await using var server = new ScriptedServer();
        await using var client = TestClient.From(new() { ConnectionString = server.ConnectionString }, new() { Logger = logger });
        Task connecting = client.ConnectAsync(Cancellation).AsTask();
        using ScriptedServer.Peer old = await server.AcceptSessionAsync();
        await connecting;
        var views = new Recorder<ZnodeView>(client.Observe("/x"));
        await old.ReplyAsync((await old.ReadRequestAsync()).Header.Xid, new GetDataResponse([1], SomeStat));
        await views.NextAsync();

        views.Dispose();
        (RequestHeader removal, _) = await old.ReadRequestAsync();
        await old.ReplyAsync(removal.Xid, ErrorCode.Unimplemented, zxid: -1);

        Assert.Equal(OpCode.RemoveWatches, removal.Type);
        Assert.Contains(server.ConnectionString, await logger.WaitForAsync("Upgrade it to ZooKeeper 3.5"), StringComparison.Ordinal);
    }

    /// <summary>Even a server that supports TTL znodes rejects them unless <c>extendedTypesEnabled</c> is set.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rejected_time_to_live_suggests_enabling_extended_types(bool survivesLostReply)
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        CreateOptions options = new() { TimeToLive = TimeSpan.FromMinutes(1), SurviveLostReply = survivesLostReply };
        Task<Znode> creating = client.CreateAsync("/x", default, options, Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.Unimplemented);

        CoordinationException rejection = await Assert.ThrowsAsync<CoordinationException>(() => creating);

        Assert.Contains("extendedTypesEnabled", rejection.Message, StringComparison.Ordinal);
    }
}
