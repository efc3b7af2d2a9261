using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Watches;

namespace Coordination.Server.Tests.Replication;

public sealed class SessionLimitTests
{
    private const int Bound = 100;

    [Fact]
    public void Watch_over_the_per_session_limit_is_refused_without_affecting_other_sessions()
    {
        var driver = new ReplicaDriver(new ReplicaOptions { SessionIdSeedMilliseconds = 1, Watches = new WatchLimits(Bound, 10 * Bound) });
        TestClient greedy = driver.Connect();
        greedy.Exists(Watches.RejectedRestoreTests.OptInPath);
        TestClient other = driver.Connect();
        for (int i = 0; i < Bound; i++)
            Assert.Equal(ErrorCode.NoNode, greedy.Exists($"/w{i}", watch: true).Error);

        for (int i = Bound; i < 10 * Bound; i++)
            Assert.Equal(ErrorCode.BadArguments, greedy.Exists($"/w{i}", watch: true).Error);
        Assert.Equal(ErrorCode.BadArguments, greedy.GetData("/", watch: true).Error);
        Assert.Equal(ErrorCode.BadArguments, greedy.GetChildren("/", watch: true).Error);
        Assert.Equal(ErrorCode.BadArguments, greedy.AddWatch("/p", AddWatchMode.Persistent).Error);
        Assert.Equal(ErrorCode.BadArguments, greedy.AddWatch("/r", AddWatchMode.PersistentRecursive).Error);
        Assert.Equal(ErrorCode.BadArguments, greedy.Error(OpCode.SetWatches, new SetWatches(0, ["/x"], [], [])));
        Assert.Equal(Bound, driver.Replica.Statistics.WatchCount);

        // At the watch limit, a session can still set an existing watch again, replace a removed one, and read without a watch.
        Assert.Equal(ErrorCode.NoNode, greedy.Exists("/w7", watch: true).Error);
        Assert.Equal(ErrorCode.Ok, greedy.Error(OpCode.RemoveWatches, new RemoveWatchesRequest("/w7", WatcherType.Any)));
        Assert.Equal(ErrorCode.Ok, greedy.GetData("/", watch: true).Error);
        Assert.Equal(ErrorCode.Ok, greedy.GetChildren("/").Error);
        Assert.Equal(ErrorCode.Ok, other.GetChildren("/", watch: true).Error);
        Assert.Equal(ErrorCode.Ok, other.AddWatch("/p", AddWatchMode.Persistent).Error);
    }

    /// <summary>A leader caches the identities of its learners' clients to avoid parsing them for every request.</summary>
    [Theory]
    [InlineData(1000, 1)]
    [InlineData(Identities.MaxBytes, 0)]
    public void Leader_does_not_cache_oversized_auth_info_of_forwarded_requests(int length, int kept)
    {
        using var identities = new FrameBuffer();
        var writer = new JuteWriter(identities);
        writer.WriteInt32(1);
        new AuthId("digest", new string('x', length)).Write(ref writer);
        writer.Flush();
        var relay = new LearnerRelay();
        LearnerCaller caller = relay.CallerOf(7, identities.WrittenSpan, AccessRules.Default, isKept: true);
        Assert.Equal((kept, length), (relay.Count, caller.Identities[0].Id.Length));
    }

    [Fact]
    public void Watch_over_the_server_limit_is_refused_until_a_client_disconnects()
    {
        var driver = new ReplicaDriver(new ReplicaOptions { SessionIdSeedMilliseconds = 1, Watches = new WatchLimits(10 * Bound, Bound) });
        TestClient[] clients = [.. Enumerable.Range(0, 10).Select(_ => driver.Connect())];
        for (int i = 0; i < 10 * Bound; i++)
        {
            ErrorCode error = clients[i % 10].Exists($"/w{i}", watch: true).Error;
            Assert.Equal(i < Bound ? ErrorCode.NoNode : ErrorCode.BadArguments, error);
        }

        clients[0].Disconnect();
        Assert.Equal(ErrorCode.NoNode, clients[1].Exists("/again", watch: true).Error);
    }

    [Fact]
    public void Watch_on_a_long_path_counts_as_several_watches_toward_the_watch_limit()
    {
        var driver = new ReplicaDriver(new ReplicaOptions { SessionIdSeedMilliseconds = 1, Watches = new WatchLimits(Bound, Bound) });
        TestClient client = driver.Connect();
        client.Exists(Watches.RejectedRestoreTests.OptInPath);
        string[] paths = [.. Enumerable.Range(0, Bound).Select(static i => $"/{i:D3}" + new string('x', 20 * 256))];

        Assert.Equal(ErrorCode.BadArguments, client.Error(OpCode.SetWatches2, new SetWatches2(0, [], paths[..5], [], [], [])));
        Assert.Equal(ErrorCode.BadArguments, client.Error(OpCode.SetWatches2, new SetWatches2(0, [], [], [], paths[..3], [])));
        for (int round = 0; round < 3; round++)
        {
            for (int i = 0; i < Bound; i++)
                Assert.Equal(i < 4 ? ErrorCode.Ok : ErrorCode.BadArguments, client.AddWatch(paths[i], AddWatchMode.PersistentRecursive).Error);
            Assert.Equal(ErrorCode.Ok, client.AddWatch(paths[0], AddWatchMode.PersistentRecursive).Error);
            for (int i = 0; i < 4; i++)
                Assert.Equal(ErrorCode.Ok, client.Error(OpCode.RemoveWatches, new RemoveWatchesRequest(paths[i], WatcherType.Any)));
        }

        Assert.Equal(ErrorCode.Ok, client.AddWatch(paths[0], AddWatchMode.Persistent).Error);
        client.Disconnect();
        Assert.Equal(ErrorCode.Ok, driver.Connect().AddWatch(paths[1], AddWatchMode.Persistent).Error);
    }

    [Fact]
    public void SetWatches_over_the_limit_registers_none_of_its_watches()
    {
        var driver = new ReplicaDriver(new ReplicaOptions { SessionIdSeedMilliseconds = 1, Watches = new WatchLimits(Bound, Bound) });
        TestClient client = driver.Connect();
        client.Exists(Watches.RejectedRestoreTests.OptInPath);
        string[] paths = [.. Enumerable.Range(0, Bound).Select(static i => $"/p{i}")];

        Assert.Equal(ErrorCode.BadArguments, client.Error(OpCode.SetWatches2, new SetWatches2(0, [], [], [], paths, [])));
        Assert.Equal(0, driver.Replica.Statistics.WatchCount);
        Assert.Equal(ErrorCode.Ok, client.Error(OpCode.SetWatches2, new SetWatches2(0, [], [], [], [], paths)));
        Assert.Equal(Bound, driver.Replica.Statistics.WatchCount);
    }

    [Fact]
    public void Ephemeral_create_is_refused_if_it_would_make_the_CloseSession_transaction_exceed_one_frame()
    {
        var driver = new ReplicaDriver();
        TestClient client = driver.Connect();
        TestClient other = driver.Connect();
        string name = new('n', 90_000);
        int created = 0;
        for (int i = 0; i < 110; i++)
        {
            ErrorCode error = client.Create($"/{i:D3}{name}", mode: CreateMode.Ephemeral).Error;
            created += error == ErrorCode.Ok ? 1 : 0;
            Assert.Equal(i < 11 ? ErrorCode.Ok : ErrorCode.BadArguments, error);
        }

        Assert.Equal(ErrorCode.Ok, client.Create("/persistent").Error);
        Assert.Equal(ErrorCode.Ok, other.Create($"/other{name}", mode: CreateMode.Ephemeral).Error);

        // Deleting an ephemeral frees its share of the size limit, and a failed multi does not count toward the limit.
        Assert.Equal(ErrorCode.Ok, client.Delete($"/003{name}").Error);
        client.MultiResults(
            new MultiOperation(OpCode.Create, $"/multi{name}", [], Acl.Open, CreateMode.Ephemeral), new MultiOperation(OpCode.Check, "/none", Version: 1));
        Assert.Equal(ErrorCode.Ok, client.Create($"/again{name}", mode: CreateMode.Ephemeral).Error);
        Assert.Equal(ErrorCode.BadArguments, client.Create($"/more{name}", mode: CreateMode.Ephemeral).Error);

        RecoveredState recovered = driver.Recover();
        client.Send(OpCode.CloseSession, default(EmptyRecord));
        Assert.InRange(driver.Log[^1].Length, created * 90_000, 1 << 20);
        Assert.Equal(1, driver.Replica.Statistics.EphemeralCount);

        // Ephemerals recovered after a restart also count toward the limit.
        var restarted = new ReplicaDriver(driver.Options with { SessionIdSeedMilliseconds = 2_000_000 }, recovered);
        TestClient back = restarted.Accept();
        back.SendConnect(new ConnectRequest(0, 0, 10_000, client.SessionId, client.Handshake.Password, false));
        back.ReadConnectResponse();
        Assert.Equal(ErrorCode.BadArguments, back.Create($"/more{name}", mode: CreateMode.Ephemeral).Error);
    }
}
