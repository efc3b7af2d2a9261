using System.Net;
using System.Net.Sockets;
using System.Text;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

internal static class EnsembleInspector
{
    private const int Window = 100;

    /// <summary>Connects to a member as soon as the member accepts sessions.</summary>
    public static Task<RawClient> ConnectAsync(MemberProcess member, int timeout = 40_000) =>
        RawClient.ConnectWhenServingAsync(member.Endpoint, timeout, member.ToString);

    /// <summary>Returns 100 bytes that are unique to a path, so that data mixed up between servers is detected.</summary>
    public static byte[] DataOf(string path) => Encoding.UTF8.GetBytes(path.PadLeft(100, '.'));

    public static CreateRequest Create(string path) => new(path, DataOf(path), Acl.Open, CreateMode.Persistent);

    public static async Task CreateAsync(RawClient client, string path, CreateMode mode = CreateMode.Persistent)
    {
        RawReply reply = await client.CallAsync(OpCode.Create, new CreateRequest(path, DataOf(path), Acl.Open, mode));
        Assert.True(reply.Header.Error == ErrorCode.Ok, $"create {path}: {reply.Header.Error}");
    }

    public static async Task CreateManyAsync(RawClient client, string parent, int count)
    {
        await CreateAsync(client, parent);
        for (int sent = 0, answered = 0; answered < count;)
        {
            for (; sent < count && sent - answered < Window; sent++)
                await client.SendAsync(OpCode.Create, Create($"{parent}/{sent:D6}"));
            RawReply? reply = await client.ReadReplyAsync();
            Assert.Equal(ErrorCode.Ok, reply?.Header.Error);
            answered++;
        }
    }

    /// <summary>Waits until the client's member has applied all committed transactions.</summary>
    public static async Task SyncAsync(RawClient client)
    {
        RawReply reply = await client.CallAsync(OpCode.Sync, new SyncRequest("/"));
        Assert.Equal(ErrorCode.Ok, reply.Header.Error);
    }

    /// <summary>Returns the sorted children of a znode, or none if it does not exist.</summary>
    public static async Task<string[]> ChildrenAsync(RawClient client, string path)
    {
        RawReply reply = await client.CallAsync(OpCode.GetChildren, new GetChildrenRequest(path, Watch: false));
        return reply.Header.Error == ErrorCode.NoNode ? [] : [.. reply.As<GetChildrenResponse>().Children!.Order(StringComparer.Ordinal)];
    }

    public static async Task<List<GetDataResponse>> ReadAsync(RawClient client, IReadOnlyList<string> paths) =>
        (await AskAllAsync(client, OpCode.GetData, paths, static path => new GetDataRequest(path, Watch: false)))
            .ConvertAll(static reply => reply.As<GetDataResponse>());

    public static async Task<List<ZnodeStat>> StatsAsync(RawClient client, IReadOnlyList<string> paths) =>
        (await ReadAsync(client, paths)).ConvertAll(static znode => znode.Stat);

    /// <summary>Describes every znode under a root by its path, stat, data and ACL.</summary>
    public static async Task<List<string>> TreeAsync(RawClient client, string root)
    {
        List<string> found = [];
        Queue<string> waiting = new([root]);
        while (waiting.TryDequeue(out string? path))
        {
            string[] children = await ChildrenAsync(client, path);
            string[] paths = Array.ConvertAll(children, child => path == "/" ? $"/{child}" : $"{path}/{child}");
            List<GetDataResponse> znodes = await ReadAsync(client, paths);
            List<RawReply> lists = await AskAllAsync(client, OpCode.GetAcl, paths, static path => new GetAclRequest(path));
            for (int i = 0; i < paths.Length; i++)
            {
                // The znodes under /zookeeper can differ between servers.
                if (paths[i] == "/zookeeper")
                    continue;

                ZnodeStat stat = znodes[i].Stat;
                found.Add($"{paths[i]} {stat} {Convert.ToBase64String(znodes[i].Data ?? [])} {string.Join(',', lists[i].As<GetAclResponse>().Acl!)}");
                if (stat.NumChildren > 0)
                    waiting.Enqueue(paths[i]);
            }
        }

        return found;
    }

    /// <summary>
    /// Asserts that Apache's server reads the same tree from each Coordination member's data. No client may write meanwhile.
    /// </summary>
    public static async Task ApacheOpensAllAsync(ProcessEnsemble ensemble)
    {
        foreach (MemberProcess member in ensemble.Members.Where(static member => member.Kind == MemberKind.Current))
        {
            using RawClient served = await ConnectAsync(member);
            await SyncAsync(served);
            List<string> expected = await TreeAsync(served, "/");
            using TempDirectory copy = new();
            copy.CopyFrom(member.DataDirectory);
            ServerProcessOptions options = new() { DataDirectory = copy.Path };
            await using ApacheServer server = await ApacheServer.StartAsync(options, TestContext.Current.CancellationToken);
            using RawClient client = await RawClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, server.Port));
            Assert.Equal(expected, await TreeAsync(client, "/"));
        }
    }

    /// <summary>
    /// Asserts that all Coordination members report equal digests at equal zxids. Apache members are excluded, because their digests can
    /// disagree even with each other (in 3.8.0, after a follower was killed and restarted).
    /// </summary>
    /// <returns>The number of zxids at which digests were compared.</returns>
    public static async Task<int> HaveOneTreeAsync(ProcessEnsemble ensemble)
    {
        MemberProcess[] own = [.. ensemble.Members.Where(static member => member.Kind == MemberKind.Current)];
        if (own.Length == 0)
            return 0;

        Dictionary<string, string>[] digests = [];
        await Eventually.HoldsAsync(
            async () =>
            {
                digests = Array.ConvertAll(await Task.WhenAll(own.Select(static member => member.SendCommandAsync("hash"))), Parse);
                bool isComparable = digests.All(one => one.Keys.Any(zxid => digests.All(other => other.ContainsKey(zxid))));
                if (!isComparable)
                    await WriteOnAsync(own[0]);
                return isComparable;
            },
            () => $"no zxid has a digest on every member\n{ensemble}");

        string[] common = [.. digests[0].Keys.Where(zxid => Array.TrueForAll(digests, one => one.ContainsKey(zxid)))];
        foreach (string zxid in common.Where(zxid => digests.Any(one => one[zxid] != digests[0][zxid])))
            Assert.Fail($"at {zxid}: {string.Join(", ", digests.Select(one => one[zxid]))}\n{ensemble}");
        return common.Length;
    }

    /// <summary>Sends the same request for many znodes, pipelined, and asserts that each succeeds.</summary>
    private static async Task<List<RawReply>> AskAllAsync<T>(RawClient client, OpCode code, IReadOnlyList<string> paths, Func<string, T> question)
        where T : IJuteRecord<T>
    {
        List<RawReply> replies = [];
        for (int sent = 0; replies.Count < paths.Count;)
        {
            for (; sent < paths.Count && sent - replies.Count < Window; sent++)
                await client.SendAsync(code, question(paths[sent]));
            RawReply reply = await client.ReadReplyAsync() ?? throw new IOException("The server closed the connection.");
            Assert.Equal(ErrorCode.Ok, reply.Header.Error);
            replies.Add(reply);
        }

        return replies;
    }

    /// <summary>
    /// Writes no-op transactions so that the servers record a digest. They record one only for every 128th transaction, and a slow test
    /// round may write fewer than 128.
    /// </summary>
    private static async Task WriteOnAsync(MemberProcess member)
    {
        const int Interval = 128;
        try
        {
            using RawClient client = await ConnectAsync(member);
            for (int i = 0; i < Interval; i++)
                await client.SendAsync(OpCode.SetData, new SetDataRequest("/", [], int.MaxValue));
            for (int i = 0; i < Interval; i++)
            {
                if (await client.ReadReplyAsync() is null)
                    return;
            }
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // The next poll tries again.
        }
    }

    /// <summary>Parses the <c>zxid:digest</c> lines of <c>hash</c>. Zxids are hexadecimal, and Apache may list one twice.</summary>
    private static Dictionary<string, string> Parse(string response) => response
        .Split('\n', StringSplitOptions.RemoveEmptyEntries)
        .Select(static line => line.Split(": "))
        .Where(static parts => parts.Length == 2)
        .GroupBy(static parts => parts[0], StringComparer.Ordinal)
        .ToDictionary(static group => group.Key, static group => group.Last()[1], StringComparer.Ordinal);
}
