using System.Text;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Operations;

/// <summary>Each application has the default limit that <c>app add</c> writes for a tree of 300,000 bytes.</summary>
public sealed class DefaultLimitTests
{
    private const int Limit = 300_000;
    private const int Allowance = 10_000;
    private const string Explicit = "count=-1,bytes=-1=;byteHardLimit=100000;countHardLimit=500";
    private const string Default = Explicit + ";defaultBytes=100000;defaultCount=500";

    private readonly ReplicaDriver _server = new(new ReplicaOptions
    {
        Rules = new() { EnforceQuota = true },
        Access = new() { SuperDigest = DigestIdentity.Create("super", "pw") },
    });

    private readonly TestClient _client;
    private int _next;

    public DefaultLimitTests()
    {
        _client = _server.Connect();
        foreach (string path in (string[])["/apps", "/apps/:registry", "/apps/:services", "/zookeeper/quota/apps"])
            _client.CreateOrFail(path);
        foreach (string name in (string[])["a", "b", "c"])
        {
            _client.CreateOrFail($"/apps/:registry/{name}", data: Encoding.UTF8.GetBytes($$"""{"root":"/apps/{{name}}","services":["{{name}}"]}"""));
            _client.CreateOrFail($"/apps/{name}");
            _client.CreateOrFail($"/zookeeper/quota/apps/{name}");
            _client.CreateOrFail($"/zookeeper/quota/apps/{name}/zookeeper_limits", data: Encoding.UTF8.GetBytes(Default));
            _client.CreateOrFail($"/zookeeper/quota/apps/{name}/zookeeper_stats");
        }

        SetTreeLimit(Limit);
    }

    private long Percent => 100 * _server.Replica.State.Tree.MemoryBytes / Limit;

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public void A_leak_stops_when_the_tree_is_two_thirds_full_and_spares_the_neighbor(int size)
    {
        Leak("a", size);

        Assert.InRange(Percent, 66, 67);
        Assert.Equal(ErrorCode.Ok, Add("b", 60_000));
        Assert.Contains("/apps/a is above its default limit", Assert.Single(_server.Trace, static trace => trace.Kind == TraceKind.QuotaExceeded).Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1000, ErrorCode.Ok)]
    [InlineData(9000, ErrorCode.QuotaExceeded)]
    public void A_multi_may_replace_a_znode_with_a_smaller_one(int size, ErrorCode expected)
    {
        _client.CreateOrFail("/apps/a/old", data: new byte[5000]);
        Leak("a", 1000);

        IReadOnlyList<MultiResult> results = _client.MultiResults(
            new(OpCode.Create, "/apps/a/new", new byte[size], Acl.Open), new(OpCode.Delete, "/apps/a/old", Version: -1));

        Assert.Equal(expected, results[0].Error);
    }

    [Theory]
    [InlineData(OpCode.Delete)]
    [InlineData(OpCode.SetData)]
    public void A_multi_cannot_turn_the_allowance_into_lasting_data(OpCode frees)
    {
        _client.CreateOrFail("/apps/a/old");
        Leak("a");
        _client.CreateOrFail("/apps/a/pending", CreateMode.Ephemeral, new byte[3000]);

        IReadOnlyList<MultiResult> results = _client.MultiResults(
            new(OpCode.Create, "/apps/a/done", new byte[3000], Acl.Open),
            new(OpCode.Delete, "/apps/a/old", Version: -1),
            new(frees, "/apps/a/pending", [], Version: -1));

        Assert.Equal(ErrorCode.QuotaExceeded, results[0].Error);
    }

    [Fact]
    public void More_memory_lets_the_application_grow_again()
    {
        Leak("a");
        SetTreeLimit(2 * Limit);
        Leak("a");
        Assert.InRange(Percent, 133, 134);

        SetTreeLimit(long.MaxValue);
        Assert.Equal(ErrorCode.Ok, Add("a", Limit));
    }

    [Fact]
    public void Only_the_largest_application_is_rejected()
    {
        Grow("a", 115_000);
        Grow("b", 105_000);

        Assert.Equal((ErrorCode.QuotaExceeded, ErrorCode.Ok), (Add("a"), Add("b")));
    }

    [Fact]
    public void An_applications_services_count_toward_its_size()
    {
        Grow("a", 115_000);
        Grow("b", 60_000);
        _client.CreateOrFail("/apps/:services/b", data: new byte[60_000]);

        Assert.Equal(ErrorCode.Ok, Add("a"));
    }

    [Fact]
    public void The_largest_application_is_not_rejected_within_its_limit()
    {
        _client.CreateOrFail("/other", data: new byte[200_000]);
        Grow("a", 75_000);

        Assert.Equal(ErrorCode.Ok, Add("a"));
    }

    [Fact]
    public void Two_leaks_cannot_fill_the_tree_by_overtaking_each_other()
    {
        while (Add("a", 1000) == ErrorCode.Ok | Add("b", 1013) == ErrorCode.Ok)
            Assert.InRange(Percent, 0, 90);

        Assert.Equal(90, Percent);
        Assert.Equal(ErrorCode.Ok, Add("c", 25_000));
    }

    [Fact]
    public void A_leak_cannot_fill_the_tree_beside_a_larger_application()
    {
        Grow("a", 145_000);
        Leak("b");

        Assert.Equal(90, Percent);
        Assert.Equal(ErrorCode.Ok, Add("c", 25_000));
    }

    [Fact]
    public void A_root_that_is_not_in_the_registry_is_limited_too()
    {
        _client.Delete("/apps/:registry/a");
        Grow("b", 1000);
        Leak("a");

        Assert.InRange(Percent, 66, 67);
    }

    [Fact]
    public void Writes_in_flight_and_earlier_operations_of_a_multi_count()
    {
        Grow("a", 150_000);
        MultiOperation[] creates = [.. Enumerable.Range(0, 100).Select(static i => new MultiOperation(OpCode.Create, $"/apps/a/m{i}", new byte[1000], Acl.Open))];
        Assert.Contains(_client.MultiResults(creates), static result => result.Error == ErrorCode.QuotaExceeded);

        _server.AutoPersist = false;
        foreach (MultiOperation create in creates)
            _client.Send(OpCode.Create, new CreateRequest(create.Path, create.Data, Acl.Open, CreateMode.Persistent));
        _server.Persist();

        Assert.InRange(Percent, 66, 67);
    }

    [Fact]
    public void A_rejected_application_can_keep_recording_the_start_and_the_end_of_a_job()
    {
        _client.CreateOrFail("/apps/a/state", data: new byte[2000]);
        Leak("a", size: 0);
        Grow("b", 1000);

        for (int i = 0; i < 200; i++)
        {
            Assert.Equal(ErrorCode.BadVersion, _client.Error(OpCode.SetData, new SetDataRequest("/apps/a/state", new byte[2300], int.MaxValue)));
            Assert.Equal(ErrorCode.Ok, _client.SetData("/apps/a/state", new byte[2300]).Error);
            Assert.Equal(ErrorCode.Ok, _client.SetData("/apps/a/state", new byte[2000]).Error);
        }
    }

    [Fact]
    public void The_growth_of_values_is_bounded_and_leaves_locks_their_allowance()
    {
        _client.CreateOrFail("/apps/a/value", data: []);
        Leak("a", size: 0);
        Grow("b", 1000);
        Assert.Equal(ErrorCode.QuotaExceeded, _client.SetData("/apps/a/value", new byte[4097]).Error);

        int length = 0;
        while (_client.SetData("/apps/a/value", new byte[length + 100]).Error == ErrorCode.Ok)
            length += 100;

        Assert.Equal(Allowance / 2, length);
        Assert.Equal(ErrorCode.Ok, _client.SetData("/apps/a/value", new byte[length]).Error);
        Assert.Equal(ErrorCode.Ok, Add("a", 3000, CreateMode.Ephemeral));

        SetTreeLimit(2 * Limit);
        Leak("a");
        Assert.Equal(ErrorCode.Ok, _client.SetData("/apps/a/value", new byte[length + 2000]).Error);
    }

    [Fact]
    public void Locks_of_a_rejected_application_keep_working_however_far_its_neighbors_grow()
    {
        Leak("a");
        Grow("b", 80_000);

        for (int i = 0; i < 200; i++)
        {
            TestClient holder = _server.Connect();
            Assert.Equal(ErrorCode.Ok, holder.Call(OpCode.CreateContainer, new CreateRequest($"/apps/a/lock{i}", [], Acl.Open, CreateMode.Container)).Error);
            string held = holder.CreateOrFail($"/apps/a/lock{i}/", CreateMode.EphemeralSequential, new byte[100]);
            if (i % 2 == 0)
                holder.Delete(held);
            holder.Call(OpCode.CloseSession, default(EmptyRecord));
            Assert.Equal(ErrorCode.Ok, _client.Delete($"/apps/a/lock{i}").Error);
        }
    }

    [Fact]
    public void The_allowance_is_bounded_and_belongs_to_one_application()
    {
        Grow("a", 140_000);
        Leak("b");
        Assert.Equal(ErrorCode.QuotaExceeded, Add("a", 5000, CreateMode.Ephemeral));

        long before = _server.Replica.State.Tree.MemoryBytes;
        Leak("a", 100, CreateMode.Ephemeral);

        Assert.InRange(_server.Replica.State.Tree.MemoryBytes - before, Allowance * 0.9, Allowance);
        Assert.Equal(ErrorCode.Ok, Add("b", 100, CreateMode.Ephemeral));
    }

    [Fact]
    public void The_parents_of_rejected_znodes_do_not_use_up_the_allowance()
    {
        CreateContainer("/apps/a/earlier");
        Leak("a");
        CreateContainer("/apps/a/lock");
        _server.Advance(500);
        _client.CreateOrFail("/apps/a/lock/held", CreateMode.Ephemeral);
        for (int i = 0; i < 100; i++)
        {
            Assert.Equal((ErrorCode.Ok, ErrorCode.Ok), (CreateContainer($"/apps/a/job{i}"), CreateContainer($"/apps/a/job{i}/runs")));
            Assert.Equal(ErrorCode.QuotaExceeded, _client.Create($"/apps/a/job{i}/runs/1").Error);
            _server.Advance(200);
        }

        Assert.Equal((ErrorCode.Ok, ErrorCode.Ok), (_client.Exists("/apps/a/earlier").Error, _client.Exists("/apps/a/lock/held").Error));
    }

    [Fact]
    public void A_container_that_has_received_data_is_not_deleted_early()
    {
        Leak("a");
        CreateContainer("/apps/a/settings");
        SetTreeLimit(2 * Limit);
        Assert.Equal(ErrorCode.Ok, _client.SetData("/apps/a/settings", [1]).Error);

        _server.Advance(3000);

        Assert.Equal(ErrorCode.Ok, _client.Exists("/apps/a/settings").Error);
    }

    [Fact]
    public void The_containers_of_released_locks_do_not_use_up_the_allowance()
    {
        Leak("a");
        for (int i = 0; i < 100; i++)
        {
            // Each lock is held for 1.4 seconds.
            Assert.Equal(ErrorCode.Ok, CreateContainer($"/apps/a/lock{i}"));
            _client.CreateOrFail($"/apps/a/lock{i}/held", CreateMode.Ephemeral);
            _client.Delete($"/apps/a/lock{i - 7}/held");
            _server.Advance(200);
        }
    }

    [Fact]
    public void A_busy_lock_keeps_its_container_until_it_is_idle()
    {
        Leak("a");
        CreateContainer("/apps/a/lock");
        for (int i = 0; i < 10; i++)
        {
            _client.Delete(_client.CreateOrFail("/apps/a/lock/held", CreateMode.Ephemeral));
            _server.Advance(300);
        }

        _server.Advance(1000);
        Assert.Equal(ErrorCode.NoNode, _client.Exists("/apps/a/lock").Error);
    }

    [Fact]
    public void The_parents_of_accepted_znodes_leave_the_allowance()
    {
        Leak("a");
        for (int i = 0; i < 100; i++)
        {
            // The limit applies only now and then, as it does when two applications overtake each other.
            SetTreeLimit(Limit);
            Assert.Equal((ErrorCode.Ok, ErrorCode.Ok), (CreateContainer($"/apps/a/job{i}"), CreateContainer($"/apps/a/job{i}/runs")));
            SetTreeLimit(2 * Limit);
            _client.CreateOrFail($"/apps/a/job{i}/runs/1");
        }
    }

    [Fact]
    public void A_wall_clock_that_is_set_back_does_not_stop_the_early_deletion()
    {
        Leak("a");
        CreateContainer("/apps/a/before");
        _server.WallOffset -= 3_600_000;
        CreateContainer("/apps/a/after");

        _server.Advance(3000);

        Assert.Equal(ErrorCode.NoNode, _client.Exists("/apps/a/after").Error);
    }

    [Fact]
    public void A_failed_multi_neither_uses_nor_frees_the_allowance()
    {
        Leak("a");
        MultiOperation fails = new(OpCode.Check, "/missing", Version: -1);
        for (int i = 0; i < 100; i++)
            _client.Multi(new MultiOperation(OpCode.Create, $"/apps/a/e{i}", new byte[1000], Acl.Open, CreateMode.Ephemeral), fails);
        _client.CreateOrFail("/apps/a/held", CreateMode.Ephemeral, new byte[3000]);
        Leak("a", 100, CreateMode.Ephemeral);

        _client.Multi(new(OpCode.Delete, "/apps/a/held", Version: -1), new(OpCode.Create, "/apps/a/held", [], Acl.Open, CreateMode.Ephemeral), fails);
        Assert.Equal(ErrorCode.QuotaExceeded, Add("a", 100, CreateMode.Ephemeral));
        _client.Delete("/apps/a/held");
        Assert.Equal(ErrorCode.Ok, Add("a", 100, CreateMode.Ephemeral));
    }

    [Fact]
    public void The_superuser_can_restore_an_application_beyond_two_thirds()
    {
        _client.AddDigest("super:pw");
        Leak("a");

        Assert.Equal(90, Percent);
    }

    [Theory]
    [InlineData(Explicit)]
    [InlineData(Explicit + ";defaultBytes=100000;defaultCount=400")]
    public void An_explicit_quota_rejects_at_its_limit_and_has_no_allowance(string limits)
    {
        _client.SetData("/zookeeper/quota/apps/a/zookeeper_limits", Encoding.UTF8.GetBytes(limits));
        Leak("a", size: 0);

        Assert.Equal(499, _client.Children("/apps/a").Count);
        Assert.Equal(ErrorCode.QuotaExceeded, Add("a", 0, CreateMode.Ephemeral));
    }

    private void SetTreeLimit(long bytes) => _server.Replica.Statistics.TreeLimit.Smallest = new VoterLimit(2, bytes, Allowance);

    private ErrorCode Add(string application, int size = 1, CreateMode mode = CreateMode.Persistent) =>
        _client.Create($"/apps/{application}/{_next++}", new byte[size], mode).Error;

    private ErrorCode CreateContainer(string path) =>
        _client.Call(OpCode.CreateContainer, new CreateRequest(path, [], Acl.Open, CreateMode.Container)).Error;

    private void Grow(string application, int size) => Assert.Equal(ErrorCode.Ok, Add(application, size));

    private void Leak(string application, int size = 1000, CreateMode mode = CreateMode.Persistent)
    {
        ErrorCode error;
        do
            error = Add(application, size, mode);
        while (error == ErrorCode.Ok);
        Assert.Equal(ErrorCode.QuotaExceeded, error);
    }
}
