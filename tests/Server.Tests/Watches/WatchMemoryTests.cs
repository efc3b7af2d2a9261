using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Watches;

namespace Coordination.Server.Tests.Watches;

public sealed class WatchMemoryTests
{
    private const int Limit = 8 << 20;

    private readonly ReplicaDriver _server = new(new ReplicaOptions { SessionIdSeedMilliseconds = 1, Watches = WatchLimits.None with { Bytes = Limit } });

    private WatchTable Table => _server.Replica.State.Watches!;

    [Theory]
    [InlineData(OpCode.Exists, 0)]
    [InlineData(OpCode.Exists, 250)]
    [InlineData(OpCode.AddWatch, 0)]
    [InlineData(OpCode.SetWatches2, 0)]
    public void Leaking_clients_leave_memory_for_a_small_client(OpCode way, int padding)
    {
        TestClient[] leakers = [.. Enumerable.Range(0, 10).Select(_ => Leak(way, padding))];
        Assert.InRange(Table.Bytes, Limit / 2, Limit);

        TestClient small = _server.Connect();
        for (int i = 0; i < 2 * WatchLimits.Guaranteed; i++)
            Assert.Equal(ErrorCode.NoNode, small.Exists($"/{i}", watch: true).Error);
        Assert.All(leakers, static leaker => Assert.Equal(ErrorCode.BadArguments, leaker.GetChildren("/", watch: true).Error));

        Array.ForEach([small, .. leakers], static client => client.Disconnect());
        Assert.Equal(0, Table.Bytes);
    }

    [Fact]
    public void Watches_get_three_quarters_of_what_connections_leave_and_restored_ones_get_more()
    {
        Table.ConnectionBytes = Limit / 2;

        Leak(OpCode.Exists);
        Assert.InRange(Table.Bytes / (Limit / 2.0), 0.75, 0.76);
        Leak(OpCode.SetWatches2);
        Assert.InRange(Table.Bytes / (Limit / 2.0), 0.875, 0.88);
    }

    [Fact]
    public void Large_client_can_replace_a_fired_watch_while_others_leak()
    {
        Table.ConnectionBytes = Limit - (1 << 20);
        TestClient cache = _server.Connect();
        for (int i = 0; i < 1000; i++)
            cache.Exists($"/{i}", watch: true);
        for (int i = 0; i < 10; i++)
            Leak(OpCode.Exists);

        _server.Connect().CreateOrFail("/7");
        Assert.Single(cache.Events());
        Assert.Equal(ErrorCode.Ok, cache.GetData("/7", watch: true).Error);
        Assert.Equal(ErrorCode.BadArguments, cache.GetData("/", watch: true).Error);
    }

    [Fact]
    public void New_client_can_wait_for_a_lock_when_the_memory_for_watches_is_full()
    {
        Table.ConnectionBytes = Limit - (1 << 20);
        while (Table.Fullness < 1)
            Leak(OpCode.Exists, padding: 60);
        Assert.Equal(ErrorCode.NoNode, _server.Connect().Exists("/lock", watch: true).Error);
    }

    [Theory]
    [InlineData(1, RejectedRestoreTests.OptInPath, false)]
    [InlineData(1, "/zookeeper/coordination/sibling-events", false)]
    [InlineData(1, "/", true)]
    [InlineData(WellKnownXid.SetWatches, "/", true)]
    public void SetWatches_restores_all_or_none_and_disconnects_a_client_that_would_ignore_the_error(int xid, string firstRead, bool isClosed)
    {
        Table.ConnectionBytes = Limit - (1 << 20);
        TestClient client = _server.Connect();
        client.Exists(firstRead);
        string[] paths = [.. Enumerable.Range(0, 10_001).Select(static i => $"/{i}")];
        client.Send(OpCode.SetWatches, new SetWatches(0, [], paths[1..], []), xid);
        Assert.Equal((ErrorCode.Ok, 10_000), (client.Next().Error, Table.Count));

        client.Send(OpCode.SetWatches, new SetWatches(0, [], paths[..1], []), xid);
        Assert.Equal((ErrorCode.BadArguments, isClosed), (client.Next().Error, client.Closed == CloseReason.WatchesRejected));
    }

    private TestClient Leak(OpCode way, int padding = 0)
    {
        TestClient client = _server.Connect();
        client.Exists(RejectedRestoreTests.OptInPath);
        ErrorCode error = ErrorCode.Ok;
        for (int i = 0; error != ErrorCode.BadArguments; i++)
        {
            Assert.True(Table.Bytes < 2 * Limit);
            string path = $"/{client.Link.Id}/{i}{new string('\u4e00', padding)}";
            error = way switch
            {
                OpCode.Exists => client.Exists(path, watch: true).Error,
                OpCode.AddWatch => client.AddWatch(path, (AddWatchMode)(i % 2)).Error,
                _ => client.Error(way, new SetWatches2(0, [], [$"{path}e"], [], [$"{path}p"], [$"{path}r"])),
            };
        }

        return client;
    }
}
