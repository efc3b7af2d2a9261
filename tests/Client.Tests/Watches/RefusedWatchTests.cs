using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>After a reconnect, the new server may reject watches that the previous one accepted.</summary>
public sealed class RefusedWatchTests
{
    private const long Old = 1;
    private const long New = 7;

    [Fact]
    public async Task A_tree_watch_is_set_again_and_resynced_if_the_server_throttles_the_SetWatches2_after_a_reconnect()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using Recorder<TreeChange> changes = await FollowedThenCutAsync(client, server);

        using ScriptedServer.Peer busy = await server.AcceptSessionAsync();
        bool isWatched = false;
        _ = RespondAsync(busy, () => isWatched ? New : Old, type =>
        {
            isWatched |= type == OpCode.AddWatch;
            return type == OpCode.SetWatches2 ? ErrorCode.ThrottledOp : ErrorCode.Ok;
        });

        await changes.UntilAsync(static change => change.After?.Stat.Mzxid == New);
    }

    /// <summary>
    /// ZooKeeper 3.5, which a client can reach during a rolling upgrade, rejects these requests and closes the connection.
    /// </summary>
    [Fact]
    public async Task SetWatches2_and_AddWatch_are_each_tried_only_once_on_a_server_that_lacks_them()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using Recorder<TreeChange> changes = await FollowedThenCutAsync(client, server);

        foreach (OpCode way in (OpCode[])[OpCode.SetWatches2, OpCode.AddWatch])
        {
            using ScriptedServer.Peer old = await server.AcceptSessionAsync();
            Assert.Equal(way, await RespondAsync(old, static () => Old, Decide));
        }

        using ScriptedServer.Peer last = await server.AcceptSessionAsync();
        Task<OpCode?> answering = RespondAsync(last, static () => New, Decide);
        await changes.UntilAsync(static change => change.After?.Stat.Mzxid == New);
        Assert.False(answering.IsCompleted);

        static ErrorCode Decide(OpCode type) => type is OpCode.SetWatches2 or OpCode.AddWatch ? ErrorCode.Unimplemented : ErrorCode.Ok;
    }

    private static async Task<Recorder<TreeChange>> FollowedThenCutAsync(CoordinationClient client, ScriptedServer server)
    {
        var changes = new Recorder<TreeChange>(client.ObserveTree("/x"));
        using ScriptedServer.Peer first = await server.AcceptSessionAsync();
        _ = RespondAsync(first, static () => Old, static _ => ErrorCode.Ok);
        await changes.UntilAsync(static change => change.Kind == TreeChangeKind.Initialized);
        return changes;
    }

    /// <summary>Responds to every request about one znode without children, until the connection closes.</summary>
    /// <returns>The request that was rejected as unimplemented, or null if the client or the test closed the connection.</returns>
    private static async Task<OpCode?> RespondAsync(ScriptedServer.Peer peer, Func<long> mzxid, Func<OpCode, ErrorCode> decide)
    {
        try
        {
            while (true)
            {
                (RequestHeader header, _) = await peer.ReadRequestAsync();
                ErrorCode error = decide(header.Type);
                ZnodeStat stat = new(Old, mzxid(), 0, 0, 0, 0, 0, 0, 0, 0, Old);
                if (error == ErrorCode.Ok && header.Type == OpCode.GetData)
                    await peer.ReplyAsync(header.Xid, new GetDataResponse([], stat));
                else if (error == ErrorCode.Ok && header.Type == OpCode.GetChildren2)
                    await peer.ReplyAsync(header.Xid, new GetChildren2Response([], stat));
                else if (error == ErrorCode.Ok && header.Type == OpCode.MultiRead)
                    await peer.ReplyAsync(header.Xid, new MultiResponse([new(OpCode.Error, ErrorCode.NoNode), new(OpCode.GetData, Stat: stat)]));
                else
                    await peer.ReplyAsync(header.Xid, error);

                if (error == ErrorCode.Unimplemented)
                    return header.Type;
            }
        }
        catch (Exception e) when (e is EndOfStreamException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            return null;
        }
    }
}
