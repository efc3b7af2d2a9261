using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Tree;

namespace Coordination.Server.Tests.Replication;

/// <summary>
/// A tree at its memory limit still accepts small ephemerals and containers. They use an extra allowance, the memory reserve, of which each
/// session gets a limited share.
/// </summary>
public sealed class TreeReserveTests
{
    private const int Limit = 100_000;
    private const int Reserve = 80_000;

    private readonly ReplicaDriver _server =
        new(new ReplicaOptions { SessionIdSeedMilliseconds = 1, MaxTreeBytes = Limit, TreeReserveBytes = Reserve });

    private readonly TestClient _client;

    public TreeReserveTests()
    {
        _client = _server.Connect();
        _client.CreateOrFail("/rest", data: new byte[Limit - TreeBytes - DataTree.MemoryOf("/rest", 0)]);
    }

    private long TreeBytes => _server.Replica.State.Tree.MemoryBytes;

    [Fact]
    public void Locks_keep_working_when_a_voter_reports_a_limit_that_the_tree_already_exceeds()
    {
        const int SmallerReserve = Reserve / 8;
        _client.SetData("/rest", new byte[Limit / 2]);
        long before = TreeBytes;
        _server.Replica.Statistics.TreeLimit.Smallest = new VoterLimit(2, Limit / 10, SmallerReserve);

        Assert.Equal(ErrorCode.NotReadOnly, _client.Create("/persistent").Error);
        for (int i = 0; i < 100; i++)
            _server.Connect().Create($"/lock{i}", mode: CreateMode.Ephemeral);
        Assert.InRange(TreeBytes - before, SmallerReserve / 2, SmallerReserve);
    }

    [Fact]
    public void Only_small_ephemeral_znodes_and_containers_may_use_the_memory_reserve()
    {
        Assert.Equal(ErrorCode.NotReadOnly, _client.Create("/large", new byte[4096], CreateMode.Ephemeral).Error);
        Assert.Equal(ErrorCode.Ok, CreateContainer(_client, "/locks"));
        Assert.Equal(ErrorCode.Ok, _client.Create("/locks/a", new byte[100], CreateMode.Ephemeral).Error);
        Assert.Equal(ErrorCode.NotReadOnly, _client.Create("/locks/persistent").Error);
        Assert.Equal(ErrorCode.NotReadOnly, _client.SetData("/locks/a", new byte[101]).Error);

        MultiOperation ephemeral = new(OpCode.Create, "/locks/b", [], Acl.Open, CreateMode.Ephemeral);
        Assert.Equal(ErrorCode.NotReadOnly, _client.MultiResults(ephemeral, new MultiOperation(OpCode.Create, "/p", [], Acl.Open))[0].Error);
        Assert.Equal(ErrorCode.Ok, _client.MultiResults(ephemeral, new MultiOperation(OpCode.SetData, "/locks", []))[1].Error);
        Assert.NotNull(_server.Replica.State.Tree.Find("/locks/b"));
    }

    /// <summary>A client that keeps creating znodes together with their parents can leave containers that never get a child.</summary>
    [Fact]
    public void One_session_cannot_use_more_than_its_share_of_the_memory_reserve()
    {
        Assert.InRange(TakeShare(_client, "/a"), 10, 40);
        Assert.InRange(TreeBytes - Limit, 1, Reserve / 16);
        Assert.Equal(ErrorCode.NotReadOnly, _client.Create("/lock-with-a-longer-name", mode: CreateMode.Ephemeral).Error);
        Assert.Equal(ErrorCode.Ok, _server.Connect().Create("/lock", mode: CreateMode.Ephemeral).Error);
    }

    [Fact]
    public void Deleted_znodes_and_failed_multis_do_not_use_up_a_sessions_share_of_the_memory_reserve()
    {
        TestClient other = _server.Connect();
        MultiOperation create = new(OpCode.Create, "/lock", new byte[1000], Acl.Open, CreateMode.Ephemeral);
        for (int i = 0; i < 20; i++)
        {
            Assert.Equal(ErrorCode.NoNode, _client.MultiResults(create, new MultiOperation(OpCode.Delete, "/missing"))[1].Error);
            Assert.Equal(ErrorCode.Ok, _client.MultiResults(create)[0].Error);
            Assert.Equal(ErrorCode.Ok, other.Delete("/lock").Error);
        }

        Assert.Equal(TakeShare(other, "/a"), TakeShare(_client, "/b"));
        _client.MultiResults(new MultiOperation(OpCode.Delete, "/b10"), new MultiOperation(OpCode.Delete, "/missing"));
        Assert.Equal(ErrorCode.NotReadOnly, CreateContainer(_client, "/b99"));
    }

    [Fact]
    public void All_sessions_together_cannot_exceed_the_memory_reserve()
    {
        for (int i = 0; i < 20; i++)
            TakeShare(_server.Connect(), $"/{i}-");
        Assert.InRange(TreeBytes, Limit + Reserve - 200, Limit + Reserve);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(int.MaxValue)]
    public void Containers_that_never_get_a_child_are_deleted_to_free_the_memory_reserve(long maxNeverUsed)
    {
        ReplicaDriver server = new(_server.Options with { ContainerMaxNeverUsedMilliseconds = maxNeverUsed }, _server.Recover());
        for (int i = 0; i < 20; i++)
        {
            TestClient filler = server.Connect();
            TakeShare(filler, $"/{i}-");
            Assert.NotEqual(ErrorCode.Ok, filler.Create($"/{i}-10/data").Error);
        }

        Assert.Equal(ErrorCode.NotReadOnly, server.Connect().Create("/lock", new byte[100], CreateMode.Ephemeral).Error);
        server.Advance(server.Options.ContainerCheckIntervalMilliseconds + 1);

        Assert.Equal(Limit, server.Replica.State.Tree.MemoryBytes);
        Assert.Equal(ErrorCode.Ok, server.Connect().Create("/lock", new byte[100], CreateMode.Ephemeral).Error);
    }

    [Fact]
    public void Container_that_never_had_a_child_is_kept_if_it_is_new_or_the_tree_is_within_its_memory_limit()
    {
        int interval = _server.Options.ContainerCheckIntervalMilliseconds;
        _server.Advance(interval - 1);
        Assert.Equal(ErrorCode.Ok, CreateContainer(_server.Connect(), "/locks"));
        _server.Advance(2);
        Assert.NotNull(_server.Replica.State.Tree.Find("/locks"));

        Assert.Equal(ErrorCode.Ok, _server.Connect().Delete("/rest").Error);
        _server.Advance(2 * interval);
        Assert.NotNull(_server.Replica.State.Tree.Find("/locks"));
    }

    [Fact]
    public void Container_with_data_cannot_use_the_memory_reserve_and_is_not_deleted_to_free_memory()
    {
        ReplicaDriver roomy = new();
        CreateRequest request = new("/kept", [1], Acl.Open, CreateMode.Container);
        Assert.Equal(ErrorCode.Ok, roomy.Connect().Error(OpCode.CreateContainer, request));
        ReplicaDriver full = new(_server.Options with { MaxTreeBytes = 1 }, roomy.Recover());

        full.Advance(2 * full.Options.ContainerCheckIntervalMilliseconds);

        Assert.NotNull(full.Replica.State.Tree.Find("/kept"));
        Assert.Equal(ErrorCode.NotReadOnly, _client.Error(OpCode.CreateContainer, request));
    }

    private static ErrorCode CreateContainer(TestClient client, string path) =>
        client.Error(OpCode.CreateContainer, new CreateRequest(path, [], Acl.Open, CreateMode.Container));

    private static int TakeShare(TestClient client, string prefix) =>
        Enumerable.Range(10, 90).TakeWhile(i => CreateContainer(client, $"{prefix}{i}") == ErrorCode.Ok).Count();
}
