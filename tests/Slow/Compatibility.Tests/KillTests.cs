using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

public sealed class KillTests
{
    private const int Window = 16;

    /// <summary>The number of rounds that share a parent znode. This bounds how many znodes each round has to verify.</summary>
    private const int RoundsPerParent = 10;

    /// <summary>
    /// The number of rounds between checks that Apache's server can open the killed server's data. The last round is always checked.
    /// </summary>
    private const int RoundsPerExchange = 25;

    // With frequent snapshots, kills also interrupt snapshot writes and log rollovers. Frequent container checks add server-side deletes.
    private static readonly Dictionary<string, string> Settings = new()
    {
        ["zookeeper.snapCount"] = "200",
        ["znode.container.checkIntervalMs"] = "20",
        ["znode.container.maxPerMinute"] = "1000000",
    };

    private readonly List<(string Parent, List<long> Acknowledged)> _finished = [];
    private List<long> _acknowledged = [];
    private string _parent = "";

    [Fact]
    public async Task Acknowledged_writes_survive_a_server_kill_and_keep_their_order()
    {
        int rounds = TestScale.Of("COORDINATION_KILL_ROUNDS", quick: 5, middle: 6, full: 500);
        int seed = TestSeed.Value;
        var random = new Random(seed);

        await using CoordinationProcess server = await CoordinationProcess.StartAsync(new ServerProcessOptions { SystemProperties = Settings }, TestContext.Current.CancellationToken);
        MixedHistory mixed = new("/mixed", seed);
        using (RawClient client = await ConnectAsync(server))
            await mixed.BeginAsync(client);

        int next = 0;
        for (int round = 1; round <= rounds; round++)
        {
            if (round % RoundsPerParent == 1)
                next = await BeginParentAsync(server, round);
            Task changing = Task.Run(() => mixed.RunAsync(new IPEndPoint(IPAddress.Loopback, server.Port)));
            var firstAcknowledged = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Task writing = Task.Run(() => WriteAsync(server, next, firstAcknowledged));
            await await Task.WhenAny(firstAcknowledged.Task, writing);

            // This delay only randomizes the moment of the kill. It does not wait for any event.
            await Task.Delay(random.Next(0, 250));
            await server.KillAsync();
            await writing;
            await changing;
            using TempDirectory? left = Peers.Has(Peer.Apache) && (round == rounds || round % RoundsPerExchange == 0) ? new TempDirectory() : null;
            left?.CopyFrom(server.DataDirectory);
            await server.RestartAsync(TestContext.Current.CancellationToken);
            string where = $"round {round} of {rounds}, seed {seed}";
            Assert.DoesNotContain("the tree's digest does not match", server.Process.Output, StringComparison.Ordinal);
            next = await VerifyAsync(server, where);
            using RawClient client = await ConnectAsync(server);
            await mixed.VerifyAsync(client, where);
            if (left is not null)
                await RequireSameAtApacheAsync(mixed, left.Path, where);
        }

        int reaped;
        using (RawClient client = await ConnectAsync(server))
            reaped = await mixed.RequireReapedAsync(client);
        await BeginParentAsync(server, rounds + 1);
        int acknowledged = 0;
        foreach ((string parent, List<long> below) in _finished)
        {
            (_parent, _acknowledged) = (parent, below);
            acknowledged += _acknowledged.Count;
            await VerifyAsync(server, $"at the end, seed {seed}");
        }

        Assert.True(acknowledged >= rounds && mixed.Acknowledged >= rounds && reaped > 0);
        await RequireRetentionAsync(server);
        TestContext.Current.SendDiagnosticMessage($"{rounds} kills, {acknowledged} acknowledged creates, {mixed.Acknowledged} acknowledged changes of other kinds, {reaped} znodes deleted by the server");
    }

    /// <summary>
    /// Asserts that Apache loads exactly the same state. The caller has already resolved the outcome of the last unacknowledged change.
    /// </summary>
    private static async Task RequireSameAtApacheAsync(MixedHistory mixed, string directory, string where)
    {
        await using ApacheServer apache = await ApacheServer.StartAsync(new ServerProcessOptions { DataDirectory = directory }, TestContext.Current.CancellationToken);
        using RawClient client = await ConnectAsync(apache);
        await mixed.VerifyAsync(client, $"Apache's server, {where}");
        Assert.Contains("zk_digest_mismatches_count\t0\n", await apache.SendCommandAsync("mntr", TestContext.Current.CancellationToken), StringComparison.Ordinal);
    }

    /// <summary>Asserts that old snapshots are purged. On a slow machine, more writes may be needed to trigger a purge.</summary>
    private static async Task RequireRetentionAsync(CoordinationProcess server)
    {
        string directory = Path.Combine(server.DataDirectory, "version-2");
        using RawClient client = await ConnectAsync(server);
        var limit = Stopwatch.StartNew();
        for (int number = 0; File.Exists(Path.Combine(directory, "snapshot.0")); number++)
        {
            Assert.True(limit.Elapsed < TimeSpan.FromMinutes(2), $"the first snapshot is still there after {number} more writes");
            await CreateAsync(client, $"/retention-{number:D8}");
        }

        Assert.InRange(Directory.EnumerateFiles(directory, "snapshot.*").Count(), 2, 6);
    }

    private async Task<int> BeginParentAsync(CoordinationProcess server, int round)
    {
        if (_parent.Length > 0)
            _finished.Add((_parent, _acknowledged));
        _acknowledged = [];
        _parent = $"/kill-{round}";
        using RawClient client = await ConnectAsync(server);
        await CreateAsync(client, _parent);
        return 0;
    }

    /// <summary>Sends pipelined creates until the connection breaks.</summary>
    private async Task WriteAsync(CoordinationProcess server, int first, TaskCompletionSource firstAcknowledged)
    {
        try
        {
            using RawClient client = await ConnectAsync(server);
            for (int sent = 0; ; sent++)
            {
                await client.SendAsync(OpCode.Create, Request(Name(first + sent)));
                if (sent < Window)
                    continue;

                RawReply? reply = await client.ReadReplyAsync();
                if (reply is null)
                    return;

                Assert.Equal(ErrorCode.Ok, reply.Header.Error);
                Assert.Equal(Name(_acknowledged.Count), reply.As<CreateResponse>().Path);
                _acknowledged.Add(reply.Header.Zxid);
                firstAcknowledged.TrySetResult();
            }
        }
        catch (Exception exception) when (exception is SocketException or IOException)
        {
            // The server was killed.
        }
    }

    /// <summary>
    /// Asserts that the znodes are a gapless prefix of the writes sent, and include every acknowledged write with its zxid. Writes that
    /// were logged but not acknowledged count as acknowledged from now on.
    /// </summary>
    private async Task<int> VerifyAsync(CoordinationProcess server, string where)
    {
        using RawClient client = await ConnectAsync(server);
        RawReply listing = await client.CallAsync(OpCode.GetChildren, new GetChildrenRequest(_parent, Watch: false));
        string[] names = [.. listing.As<GetChildrenResponse>().Children!.Order(StringComparer.Ordinal)];
        Assert.True(names.Length >= _acknowledged.Count, $"{where}: {_acknowledged.Count} writes acknowledged, {names.Length} found");
        Assert.Equal(Enumerable.Range(0, names.Length).Select(number => Name(number)[(_parent.Length + 1)..]), names);

        List<long> created = await CreatedAsync(client, names.Length);
        for (int number = 0; number < names.Length; number++)
        {
            long previous = number == 0 ? 0 : created[number - 1];
            Assert.True(created[number] > previous, $"{where}: {Name(number)} was created by {created[number]:x}, its predecessor by {previous:x}");
            if (number < _acknowledged.Count)
                Assert.True(created[number] == _acknowledged[number], $"{where}: {Name(number)} was acknowledged as {_acknowledged[number]:x}, is {created[number]:x}");
            else
                _acknowledged.Add(created[number]);
        }

        return names.Length;
    }

    /// <summary>Returns the czxid of each znode, using pipelined reads.</summary>
    private async Task<List<long>> CreatedAsync(RawClient client, int count)
    {
        const int window = 100;
        List<long> created = [];
        for (int sent = 0; created.Count < count;)
        {
            for (; sent < count && sent - created.Count < window; sent++)
                await client.SendAsync(OpCode.GetData, new GetDataRequest(Name(sent), Watch: false));
            GetDataResponse read = (await client.ReadReplyAsync()
                ?? throw new IOException("The server closed the connection.")).As<GetDataResponse>();
            Assert.Equal((100, 0, 0), (read.Data!.Length, read.Stat.Version, read.Stat.Aversion));
            created.Add(read.Stat.Czxid);
        }

        return created;
    }

    private static async Task CreateAsync(RawClient client, string path)
    {
        RawReply reply = await client.CallAsync(OpCode.Create, Request(path));
        Assert.Equal(ErrorCode.Ok, reply.Header.Error);
    }

    private static CreateRequest Request(string path) => new(path, new byte[100], Acl.Open, CreateMode.Persistent);

    private string Name(int number) => $"{_parent}/{number:D8}";

    private static Task<RawClient> ConnectAsync(ServerProcess server) => RawClient.ConnectAsync(new IPEndPoint(IPAddress.Loopback, server.Port));
}
