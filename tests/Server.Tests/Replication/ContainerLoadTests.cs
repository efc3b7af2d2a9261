using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Tree;
using Coordination.Testing;

namespace Coordination.Server.Tests.Replication;

/// <summary>Containers are emptied at a steady rate, as when each request locks a new name.</summary>
public sealed class ContainerLoadTests
{
    /// <summary>The SDK's idle time, plus the interval of its sweeps and a slow sweep.</summary>
    private const int SdkCleanup = 2000;

    private readonly Queue<(string Path, long CreatedAt)> _created = new();
    private ReplicaDriver _driver = new() { AutoPersist = false };
    private int _commitMilliseconds = 10;
    private int _mostContainers;
    private int _largestBatch;
    private int _deletedByClient;

    private DataTree Tree => _driver.Replica.State.Tree;

    [Theory]
    [InlineData(12_000, 0)]
    [InlineData(1000, 56_000)]
    public void Neither_an_early_nor_a_periodic_scan_deletes_the_containers_that_their_creator_is_about_to_delete(int perSecond, int start)
    {
        _driver.Advance(start);

        Load(perSecond, seconds: 8, cleansUp: true);

        Assert.Empty(_driver.Log);
        Assert.Equal(6 * perSecond, _deletedByClient);
    }

    [Theory]
    [InlineData(2000, 11_000, 100)]
    [InlineData(20_000, 61_000, 500)]
    public void Abandoned_containers_are_deleted_once_each_in_small_batches_and_do_not_pile_up(int perSecond, int mostContainers, int largestBatch)
    {
        Load(perSecond, seconds: 10, cleansUp: false);

        Assert.InRange(_mostContainers, 1, mostContainers);
        Assert.InRange(_largestBatch, 1, largestBatch);
        Assert.Equal(_created.Count - Tree.Indexes.Containers.Count, _driver.Log.Count);
    }

    [Fact]
    public void A_tree_near_its_memory_limit_does_not_wait_for_the_creators()
    {
        _driver = new(new() { MaxTreeBytes = 1 << 20 }) { AutoPersist = false };

        Load(perSecond: 20_000, seconds: 3, cleansUp: false);

        Assert.InRange(_mostContainers, 1, 11_000);
    }

    [Theory]
    [InlineData(20_000, 10_001, true)]
    [InlineData(100_000, 10_001, false)]
    [InlineData(1000, 999, false)]
    public void Only_a_large_quota_that_is_half_full_ends_the_wait_for_the_creators(int limit, int used, bool deletes)
    {
        _driver.AutoPersist = true;
        TestClient client = _driver.Connect(int.MaxValue);
        client.CreateOrFail("/zookeeper/quota/a");
        client.CreateOrFail("/zookeeper/quota/a/zookeeper_limits", data: new QuotaText { CountHardLimit = limit }.ToBytes());
        client.CreateOrFail("/zookeeper/quota/a/zookeeper_stats");
        Tree.SetData("/zookeeper/quota/a/zookeeper_stats", new QuotaText { Count = used, Bytes = 0 }.ToBytes(), 0, new Zxid(1), 0);

        Load(perSecond: 12_000, seconds: 1, cleansUp: false);

        Assert.Equal(deletes, Tree.Indexes.Containers.Count < _created.Count);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(50)]
    public void A_container_that_a_scan_has_passed_is_deleted_while_the_load_continues(int commitMilliseconds)
    {
        _commitMilliseconds = commitMilliseconds;
        Tree.Create("/held", [], AclTable.OpenList, ZnodeOwner.Container, 1, new Zxid(1), _driver.Wall, out _);
        Tree.Create("/held/x", [], AclTable.OpenList, ZnodeOwner.None, 1, new Zxid(1), _driver.Wall, out _);
        Load(perSecond: 6000, seconds: 3, cleansUp: false);

        Tree.Delete("/held/x", new Zxid(1), out _);
        Load(perSecond: 6000, seconds: 6, cleansUp: false);

        Assert.Null(Tree.Find("/held"));
    }

    [Theory]
    [InlineData(0, 62_000)]
    [InlineData(-3_600_000, 60_000)]
    [InlineData(3_600_000, 60_000)]
    public void A_scan_waits_for_a_new_container_but_not_for_a_step_of_the_wall_clock(long step, long deletedAt)
    {
        long start = _driver.Now;
        _driver.AutoPersist = true;
        _driver.Advance(59_000);
        AddEmptied("/new");
        _driver.WallOffset = step;

        for (int ticks = 0; ticks < 30 && Tree.Find("/new") is not null; ticks++)
            _driver.Advance(_driver.Replica.NextTickAt - _driver.Now);

        Assert.Null(Tree.Find("/new"));
        Assert.Equal(deletedAt, _driver.Now - start);
    }

    private void Load(int perSecond, int seconds, bool cleansUp)
    {
        for (long end = _driver.Now + (seconds * 1000); _driver.Now < end; _driver.Now += _commitMilliseconds)
        {
            for (int i = 0; i < perSecond * _commitMilliseconds / 1000; i++)
                AddEmptied(FormattableString.Invariant($"/{_driver.Now}-{i}"));
            while (cleansUp && _created.Peek().CreatedAt + SdkCleanup <= _driver.Now)
                _deletedByClient += Tree.Delete(_created.Dequeue().Path, new Zxid(1), out _) ? 1 : 0;
            _mostContainers = Math.Max(_mostContainers, Tree.Indexes.Containers.Count);

            int logged = _driver.Log.Count;
            for (int ticks = 0; _driver.Replica.NextTickAt <= _driver.Now; ticks++)
            {
                Assert.True(ticks < 100, "The replica keeps asking for a tick.");
                _driver.RunIteration(_driver.Replica.Tick);
            }

            _largestBatch = Math.Max(_largestBatch, _driver.Log.Count - logged);
            _driver.Persist();
        }
    }

    private void AddEmptied(string path)
    {
        Tree.Create(path, [], AclTable.OpenList, ZnodeOwner.Container, 1, new Zxid(1), _driver.Wall, out _);
        Tree.Create($"{path}/x", [], AclTable.OpenList, ZnodeOwner.None, 1, new Zxid(1), _driver.Wall, out _);
        Tree.Delete($"{path}/x", new Zxid(1), out _);
        _created.Enqueue((path, _driver.Now));
    }
}
