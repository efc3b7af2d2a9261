using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>After a break the next server may refuse to watch what the last one watched.</summary>
public sealed class RefusedWatchTests
{
    private const long Old = 1;
    private const long New = 7;

    [Fact]
    public async Task A_tree_that_a_busy_server_does_not_watch_is_watched_and_read_once_more()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using Recorder<TreeChange> changes = await FollowedThenCutAsync(client, server);

        using ScriptedServer.Peer busy = await server.AcceptSessionAsync();
        bool isWatched = false;
        _ = AnswerAsync(busy, () => isWatched ? New : Old, type =>
        {
            isWatched |= type == OpCode.AddWatch;
            return type == OpCode.SetWatches2 ? ErrorCode.ThrottledOp : ErrorCode.Ok;
        });

        await changes.UntilAsync(static change => change.After?.Stat.Mzxid == New);
    }

    /// <summary>As ZooKeeper 3.5 does, to which a client may come while the servers are upgraded one by one: it answers, and closes.</summary>
    [Fact]
    public async Task A_server_that_knows_no_such_watches_is_asked_for_them_once_in_each_way()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        using Recorder<TreeChange> changes = await FollowedThenCutAsync(client, server);

        foreach (OpCode way in (OpCode[])[OpCode.SetWatches2, OpCode.AddWatch])
        {
            using ScriptedServer.Peer old = await server.AcceptSessionAsync();
            Assert.Equal(way, await AnswerAsync(old, static () => Old, Judge));
        }

        using ScriptedServer.Peer last = await server.AcceptSessionAsync();
        Task<OpCode?> answering = AnswerAsync(last, static () => New, Judge);
        await changes.UntilAsync(static change => change.After?.Stat.Mzxid == New);
        Assert.False(answering.IsCompleted);

        static ErrorCode Judge(OpCode type) => type is OpCode.SetWatches2 or OpCode.AddWatch ? ErrorCode.Unimplemented : ErrorCode.Ok;
    }

    private static async Task<Recorder<TreeChange>> FollowedThenCutAsync(CoordinationClient client, ScriptedServer server)
    {
        var changes = new Recorder<TreeChange>(client.ObserveTree("/x"));
        using ScriptedServer.Peer first = await server.AcceptSessionAsync();
        _ = AnswerAsync(first, static () => Old, static _ => ErrorCode.Ok);
        await changes.UntilAsync(static change => change.Kind == TreeChangeKind.Initialized);
        return changes;
    }

    /// <summary>Answers whatever is asked about one znode without children, until the connection ends.</summary>
    /// <returns>The request that the server did not know, and closed for; null if the client or the test has closed.</returns>
    private static async Task<OpCode?> AnswerAsync(ScriptedServer.Peer peer, Func<long> mzxid, Func<OpCode, ErrorCode> judge)
    {
        try
        {
            while (true)
            {
                (RequestHeader header, _) = await peer.ReadRequestAsync();
                ErrorCode error = judge(header.Type);
                ZnodeStat stat = new(Old, mzxid(), 0, 0, 0, 0, 0, 0, 0, 0, Old);
                if (error == ErrorCode.Ok && header.Type == OpCode.GetData)
                    await peer.ReplyAsync(header.Xid, new GetDataResponse([], stat));
                else if (error == ErrorCode.Ok && header.Type == OpCode.GetChildren2)
                    await peer.ReplyAsync(header.Xid, new GetChildren2Response([], stat));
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
