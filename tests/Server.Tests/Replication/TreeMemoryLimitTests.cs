using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Diagnostics;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Threading;
using Coordination.Server.Tree;
using Coordination.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Replication;

public sealed class TreeMemoryLimitTests
{
    private const int Limit = 100_000;
    private const int Value = 10_000;

    private readonly ReplicaDriver _server = new(new ReplicaOptions { SessionIdSeedMilliseconds = 1, MaxTreeBytes = Limit });

    private long TreeBytes => _server.Replica.State.Tree.MemoryBytes;

    [Fact]
    public void Every_write_that_grows_the_tree_is_rejected_at_the_memory_limit()
    {
        TestClient client = Full();
        Acl[] acl = [new(Permissions.All, "ip", "127.0.0.1")];

        Assert.Equal(ErrorCode.NotReadOnly, client.Create("/new").Error);
        Assert.Equal(ErrorCode.NotReadOnly, client.Create("/new", mode: CreateMode.EphemeralSequential).Error);
        Assert.Equal(ErrorCode.NotReadOnly, client.SetData("/a", new byte[Value + 1]).Error);
        Assert.Equal(ErrorCode.NotReadOnly, client.Error(OpCode.SetAcl, new SetAclRequest("/a", acl, -1)));
        Assert.Equal((Limit, 4), (TreeBytes, _server.Replica.Statistics.GrowthRejected));
    }

    [Fact]
    public void Requests_that_do_not_grow_the_tree_succeed_at_the_memory_limit()
    {
        TestClient client = Full();

        Assert.Equal(ErrorCode.Ok, _server.Connect().GetData("/a").Error);
        Assert.Equal(ErrorCode.Ok, client.MultiResults(new MultiOperation(OpCode.Check, "/a"))[0].Error);
        Assert.Equal(ErrorCode.Ok, client.SetData("/a", new byte[Value]).Error);
        Assert.Equal(ErrorCode.NodeExists, client.Create("/a").Error);
        Assert.Equal(ErrorCode.Ok, client.Delete("/a").Error);
        Assert.Equal(ErrorCode.Ok, client.Create("/b", new byte[Value]).Error);
        Assert.Equal(Limit, TreeBytes);
    }

    [Fact]
    public void Only_the_net_growth_of_a_multi_counts_toward_the_memory_limit()
    {
        TestClient client = Full();
        IReadOnlyList<MultiResult> grown = client.MultiResults(
            new MultiOperation(OpCode.Check, "/a"),
            new MultiOperation(OpCode.Create, "/b", new byte[Value + 1], Acl.Open),
            new MultiOperation(OpCode.Delete, "/a"));
        Assert.Equal([ErrorCode.Ok, ErrorCode.NotReadOnly, ErrorCode.RuntimeInconsistency], grown.Select(static result => result.Error));

        IReadOnlyList<MultiResult> moved = client.MultiResults(
            new MultiOperation(OpCode.Create, "/b", new byte[Value], Acl.Open), new MultiOperation(OpCode.Delete, "/a"));
        Assert.Equal([ErrorCode.Ok, ErrorCode.Ok], moved.Select(static result => result.Error));
        Assert.Equal((Limit, 0), (TreeBytes, _server.Recover().DigestMismatches));
    }

    [Fact]
    public void Uncommitted_writes_count_toward_the_memory_limit_and_failed_writes_do_not()
    {
        TestClient client = _server.Connect();
        _server.AutoPersist = false;
        client.Send(OpCode.Multi, new MultiRequest(
            [new MultiOperation(OpCode.Create, "/x", new byte[Limit / 2], Acl.Open), new MultiOperation(OpCode.Delete, "/missing")]));
        for (int i = 0; i < 12; i++)
            client.Send(OpCode.Create, new CreateRequest($"/n{i}", new byte[Value], Acl.Open, CreateMode.Persistent));
        client.Send(OpCode.Delete, new DeleteRequest("/n0", -1));
        client.Send(OpCode.Create, new CreateRequest("/m0", new byte[Value], Acl.Open, CreateMode.Persistent));
        _server.Persist();

        client.Next();
        Assert.Equal(
            [.. Enumerable.Repeat(ErrorCode.Ok, 9), .. Enumerable.Repeat(ErrorCode.NotReadOnly, 3), ErrorCode.Ok, ErrorCode.Ok],
            Enumerable.Range(0, 14).Select(_ => client.Next().Error));
        Assert.Equal(0, _server.Replica.BytesInFlight);
    }

    [Fact]
    public void A_deleted_ACL_counts_toward_the_memory_limit_while_an_uncommitted_write_may_still_use_it()
    {
        TestClient client = _server.Connect();
        Acl[] acl = [new(Permissions.All, "ip", "127.0.0.1")];
        Assert.Equal(ErrorCode.Ok, client.Create("/old", [], acl: acl).Error);
        client.CreateOrFail("/a", data: []);
        client.CreateOrFail("/rest", data: new byte[Limit - TreeBytes - DataTree.MemoryOf("/rest", 0)]);
        _server.AutoPersist = false;
        Zxid deletion = _server.Replica.LastProcessed.Next;
        client.Send(OpCode.Delete, new DeleteRequest("/old", -1));
        client.Send(OpCode.Create, new CreateRequest("/new", [], acl, CreateMode.Persistent));
        _server.Persist(deletion);
        client.Send(OpCode.SetData, new SetDataRequest("/a", new byte[100], -1));
        _server.Persist();

        Assert.Equal([ErrorCode.Ok, ErrorCode.Ok, ErrorCode.NotReadOnly], Enumerable.Range(0, 3).Select(_ => client.Next().Error));
        Assert.Equal(Limit, TreeBytes);

        _server.AutoPersist = true;
        client.Delete("/new");
        Assert.Equal(ErrorCode.Ok, client.SetData("/a", new byte[Limit - TreeBytes]).Error);
    }

    [Fact]
    public void Tree_size_counts_a_shared_ACL_once_and_shrinks_back_after_deletes()
    {
        TestClient client = _server.Connect();
        long empty = TreeBytes;
        Acl[] acl = [new(Permissions.All, "ip", "127.0.0.1")];
        client.Create("/\u00e4", [1], acl: acl);
        long first = TreeBytes;
        client.Create("/bc", [1], acl: acl);

        Assert.InRange(first - empty, DataTree.MemoryOf("/bc", 1) + 200, DataTree.MemoryOf("/bc", 1) + 400);
        Assert.Equal(DataTree.MemoryOf("/bc", 1), TreeBytes - first);
        client.Delete("/\u00e4");
        client.Delete("/bc");
        Assert.Equal(empty, TreeBytes);
    }

    [Fact]
    public void Server_starts_with_a_tree_above_its_memory_limit_and_accepts_deletes()
    {
        Full();
        ReplicaDriver smaller = new(_server.Options with { MaxTreeBytes = Value }, _server.Recover());
        TestClient client = smaller.Connect();

        Assert.Equal(Limit, smaller.Replica.Statistics.TreeBytes);
        Assert.Equal(ErrorCode.NotReadOnly, client.Create("/new").Error);
        Assert.Equal(ErrorCode.Ok, client.Delete("/rest").Error);
    }

    [Fact]
    public void Only_current_voters_lower_the_limit()
    {
        const string Others = "server.1=a:1:2\nserver.2=b:1:2\nserver.4=d:1:2:observer\n";
        Membership members = new(QuorumConfiguration.Parse($"{Others}server.3=c:1:2\n"));
        TreeLimit limit = new(long.MaxValue, 0);
        VoterMemory voters = new(limit, members, static _ => false, new ServerLog(NullLogger.Instance, new MonotonicClock(new FakeTimeProvider())).Memory);
        voters.Report(2, 364 << 20);
        voters.Report(3, 214 << 20);
        voters.Report(4, 100 << 20);
        voters.Update(treeBytes: 0);
        Assert.Equal(50 << 20, limit.Bytes);

        members.Activate(QuorumConfiguration.Parse(Others).WithVersion(5));
        voters.Update(treeBytes: 0);
        Assert.Equal(100 << 20, limit.Bytes);
    }

    [Theory]
    [InlineData(214, 51, true, true)]
    [InlineData(214, 60, false, true)]
    [InlineData(214, 60, true, false)]
    [InlineData(2, 0, false, false)]
    public void A_voters_limit_counts_only_if_that_can_help_the_voter(int memoryMiB, int treeMiB, bool isDown, bool counts)
    {
        Membership members = new(QuorumConfiguration.Parse("server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\n"));
        TreeLimit limit = new(long.MaxValue, 0);
        VoterMemory voters = new(limit, members, _ => isDown, new ServerLog(NullLogger.Instance, new MonotonicClock(new FakeTimeProvider())).Memory);
        voters.Report(2, 364 << 20);
        voters.Report(3, memoryMiB << 20);

        voters.Update(treeMiB << 20);

        Assert.Equal(counts ? 3 : 2, limit.Smallest?.Sid);
    }

    [Fact]
    public void Server_logs_when_the_tree_nears_its_memory_limit_when_writes_are_rejected_and_when_they_resume()
    {
        using FakeLoggerProvider lines = new();
        using ILoggerFactory loggers = LoggerFactory.Create(logging => logging.AddProvider(lines));
        MemoryMonitor watch = new(
            _server.Replica.Statistics, new ServerLog(loggers.CreateLogger("test"), new MonotonicClock(new FakeTimeProvider())));
        TestClient client = _server.Connect();
        client.CreateOrFail("/a");

        foreach ((int percent, string events) in ((int, string)[])
            [(73, ""), (76, "420"), (72, "420"), (96, "420 421"), (101, "420 421 422"), (60, "420 421 422 423")])
        {
            client.SetData("/a", new byte[Limit / 100 * percent]);
            watch.Check();
            Assert.Equal(events, string.Join(' ', lines.Lines().Select(static line => line[..3])));
            Assert.Equal(percent > 95, MemoryMonitor.IsNearlyFull(_server.Replica.Statistics));
        }
    }

    [Theory]
    [InlineData(0L, long.MaxValue)]
    [InlineData(32L << 20, 4L << 20)]
    [InlineData(1087L << 20, 341L << 20)]
    public void MemoryLimit_determines_the_size_limit_of_the_tree(long limit, long tree) =>
        Assert.Equal(tree, new CoordinationServerOptions { MemoryLimit = limit }.MemoryBudget.TreeBytes);

    /// <summary>Fills the tree exactly to its memory limit.</summary>
    private TestClient Full()
    {
        TestClient client = _server.Connect();
        client.CreateOrFail("/a", data: new byte[Value]);
        client.CreateOrFail("/rest", data: new byte[Limit - TreeBytes - DataTree.MemoryOf("/rest", 0)]);
        return client;
    }
}
