using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Tree;
using Coordination.Testing;

namespace Coordination.Server.Tests.Replication;

public sealed class ContainerReaperTests
{
    private readonly ReplicaDriver _driver = new(new ReplicaOptions { TickMilliseconds = 200_000, ContainerMaxPerMinute = 600 });
    private readonly TestClient _client;

    public ContainerReaperTests() => _client = _driver.Connect(int.MaxValue);

    [Fact]
    public void Container_is_deleted_only_after_it_has_had_a_child_and_is_empty()
    {
        Container("/never");
        Container("/full");
        Container("/empty");
        _client.CreateOrFail("/full/c");
        _client.CreateOrFail("/empty/c");
        _client.Delete("/empty/c");
        _client.Exists("/empty", watch: true);
        _driver.Advance(59_000);
        Assert.NotNull(Find("/empty"));
        _driver.Advance(2000);
        Assert.Null(Find("/empty"));
        Assert.NotNull(Find("/never"));
        Assert.NotNull(Find("/full"));
        Assert.Equal([(WatchEventType.NodeDeleted, "/empty")], _client.Events());
        Transaction last = _driver.Transactions.Last();
        Assert.Equal((OpCode.DeleteContainer, 0L), (last.Record.Type, last.Header.SessionId));
        Assert.Contains(_driver.Trace, trace => trace is { Kind: TraceKind.ContainerReaped, Detail: "/empty" });
    }

    [Fact]
    public void Container_with_an_uncommitted_child_is_not_deleted()
    {
        Container("/c");
        _client.CreateOrFail("/c/x");
        _client.Delete("/c/x");
        _driver.AutoPersist = false;
        _client.Send(OpCode.Create, new CreateRequest("/c/y", [], Acl.Open, CreateMode.Persistent));
        _driver.Advance(61_000);
        _driver.Persist();
        Assert.NotNull(Find("/c/y"));
        Assert.Equal(ErrorCode.NotEmpty, Assert.IsType<ErrorTransaction>(_driver.Transactions.Last().Record).Code);
    }

    [Fact]
    public void Containers_are_deleted_one_at_a_time_at_an_even_rate()
    {
        for (int i = 0; i < 10; i++)
        {
            Container($"/c{i}");
            _client.CreateOrFail($"/c{i}/x");
            _client.Delete($"/c{i}/x");
        }

        _driver.Now = _driver.Replica.NextTickAt;
        for (int left = 9; left >= 0; left--)
        {
            _driver.RunIteration(_driver.Replica.Tick);
            Assert.Equal(left, _driver.Replica.State.Tree.Indexes.Containers.Count);
            Assert.True(left == 0 || _driver.Replica.NextTickAt == _driver.Now + 100);
            _driver.Now += 100;
        }
    }

    [Fact]
    public void Scan_for_expired_ttl_znodes_spans_several_loop_iterations_and_tolerates_concurrent_deletes()
    {
        const int ZnodeCount = 30_000;
        var tree = new DataTree();
        for (int i = 0; i < ZnodeCount; i++)
            tree.Create($"/t{i}", [], AclTable.OpenList, ZnodeOwner.WithTimeToLive(1), 1, new Zxid(i + 1), 0, out _);
        var driver = new ReplicaDriver(
            new ReplicaOptions { TickMilliseconds = 200_000, ContainerMaxPerMinute = 60_000 }, new RecoveredState(tree, [], new Zxid(ZnodeCount)));
        TestClient client = driver.Connect(int.MaxValue);
        driver.Now += 60_001;
        driver.RunIteration(driver.Replica.Tick);
        Assert.Equal(driver.Now, driver.Replica.NextTickAt);

        // Delete znodes at, before and after the scan position.
        foreach (int gone in (int[])[4095, 4096, 4097, 10, ZnodeCount - 1])
            Assert.Equal(ErrorCode.Ok, client.Delete($"/t{gone}").Error);
        int slices = 1;
        for (; driver.Replica.NextTickAt == driver.Now; slices++)
            driver.RunIteration(driver.Replica.Tick);
        Assert.InRange(slices, 3, 4);
        Assert.InRange(tree.Indexes.TimesToLive.Count, ZnodeCount - 8, ZnodeCount - 5);

        for (int i = 0; i < 2 * ZnodeCount && tree.Indexes.TimesToLive.Count > 0; i++)
        {
            driver.Now = Math.Max(driver.Now, driver.Replica.NextTickAt);
            driver.RunIteration(driver.Replica.Tick);
        }

        Assert.Equal(0, tree.Indexes.TimesToLive.Count);
    }

    [Fact]
    public void Recovered_ttl_znode_is_deleted_after_its_ttl()
    {
        var tree = new DataTree();
        tree.Create("/t", [], AclTable.OpenList, ZnodeOwner.WithTimeToLive(90_000), 1, new Zxid(1), 0, out _);
        var driver = new ReplicaDriver(state: new RecoveredState(tree, [], new Zxid(1)));
        tree.SetData("/t", [], 1, new Zxid(1), driver.Wall);
        driver.Advance(60_001);
        Assert.NotNull(tree.Find("/t"));
        driver.Advance(60_001);
        Assert.Null(tree.Find("/t"));
    }

    [Fact]
    public void Never_used_container_is_deleted_after_the_configured_time()
    {
        var driver = new ReplicaDriver(new ReplicaOptions { TickMilliseconds = 200_000, ContainerMaxNeverUsedMilliseconds = 90_000 });
        TestClient client = driver.Connect(int.MaxValue);
        client.Call(OpCode.CreateContainer, new CreateRequest("/never", [], Acl.Open, CreateMode.Container)).Read<Create2Response>();
        client.Call(OpCode.CreateContainer, new CreateRequest("/set", [], Acl.Open, CreateMode.Container)).Read<Create2Response>();
        driver.Advance(60_001);
        client.SetData("/set", [1]);
        driver.Advance(60_001);
        Assert.Null(driver.Replica.State.Tree.Find("/never"));
        Assert.NotNull(driver.Replica.State.Tree.Find("/set"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void Default_container_cleanup_keeps_up_with_a_high_rate_of_emptied_containers(int levels)
    {
        var driver = new ReplicaDriver(new ReplicaOptions { TickMilliseconds = 200_000 });
        DataTree tree = driver.Replica.State.Tree;
        int max = 0;

        // Add 100,000 empty containers per second, long before the first periodic cleanup.
        for (int round = 0; round < 100; round++)
        {
            for (int i = 0; i < 1000 / levels; i++)
                AddUsedContainer(tree, $"/c{round}-{i}", levels);
            max = Math.Max(max, tree.Indexes.Containers.Count);
            RunFor(driver, 10);
        }

        Assert.InRange(max, 1, 11_000 * levels);
    }

    [Fact]
    public void Many_non_empty_containers_do_not_make_the_container_cleanup_run_continuously()
    {
        var driver = new ReplicaDriver(new ReplicaOptions { TickMilliseconds = 200_000 });
        DataTree tree = driver.Replica.State.Tree;
        for (int i = 0; i < 25_000; i++)
            tree.Create($"/c{i}", [], AclTable.OpenList, ZnodeOwner.Container, 1, new Zxid(1), 0, out _);

        RunFor(driver, 10);

        Assert.InRange(driver.Replica.NextTickAt - driver.Now, 59_000, 60_000);
        Assert.Equal(25_000, tree.Indexes.Containers.Count);
    }

    [Theory]
    [InlineData(7_000)]
    [InlineData(45_000)]
    [InlineData(600_000)]
    public void ContainerMaxPerMinute_sets_the_deletion_rate(int perMinute)
    {
        const int Containers = 25_000;
        var driver = new ReplicaDriver(new ReplicaOptions { TickMilliseconds = 200_000, ContainerMaxPerMinute = perMinute });
        DataTree tree = driver.Replica.State.Tree;
        for (int i = 0; i < Containers; i++)
            AddUsedContainer(tree, $"/c{i}", 1);

        RunFor(driver, 59_000);
        Assert.Equal(Containers, tree.Indexes.Containers.Count);
        RunFor(driver, 2000);

        Assert.InRange(Containers - tree.Indexes.Containers.Count, (perMinute / 60) - 10, (perMinute / 60) + 11);
    }

    [Fact]
    public void Short_container_check_interval_does_not_raise_the_deletion_rate_above_its_limit()
    {
        var driver = new ReplicaDriver(
            new ReplicaOptions { TickMilliseconds = 200_000, ContainerMaxPerMinute = 60, ContainerCheckIntervalMilliseconds = 100 });
        DataTree tree = driver.Replica.State.Tree;
        for (int i = 0; i < 100; i++)
        {
            AddUsedContainer(tree, $"/c{i}", 1);
            RunFor(driver, 100);
        }

        Assert.InRange(100 - tree.Indexes.Containers.Count, 9, 11);
    }

    /// <summary>Advances the clock, and calls Tick at each time that the replica requests.</summary>
    private static void RunFor(ReplicaDriver driver, long milliseconds)
    {
        long end = driver.Now + milliseconds;
        for (int iterations = 0; driver.Replica.NextTickAt <= end; iterations++)
        {
            Assert.True(iterations < 10_000, "The replica keeps asking for a tick.");
            driver.Advance(Math.Max(0, driver.Replica.NextTickAt - driver.Now));
        }

        driver.Now = end;
    }

    /// <summary>Adds nested containers, the innermost of which has had a child.</summary>
    private static void AddUsedContainer(DataTree tree, string path, int levels)
    {
        for (int level = 0; level < levels; level++, path += "/x")
            tree.Create(path, [], AclTable.OpenList, ZnodeOwner.Container, 1, new Zxid(1), 0, out _);
        tree.Create(path, [], AclTable.OpenList, 0, 1, new Zxid(1), 0, out _);
        tree.Delete(path, new Zxid(1), out _);
    }

    private Znode? Find(string path) => _driver.Replica.State.Tree.Find(path);

    private void Container(string path) =>
        _client.Call(OpCode.CreateContainer, new CreateRequest(path, [], Acl.Open, CreateMode.Container)).Read<Create2Response>();
}
