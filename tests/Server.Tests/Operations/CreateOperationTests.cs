using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Tree;

namespace Coordination.Server.Tests.Operations;

public sealed class CreateOperationTests
{
    private static readonly IReadOnlyList<Acl> NoCreatePermission = [new(Permissions.Read, "world", "anyone")];

    private readonly ReplicaDriver _driver = new();
    private readonly TestClient _client;

    public CreateOperationTests() => _client = _driver.Connect();

    [Fact]
    public void Stat_of_a_new_znode_has_the_zxid_and_time_of_its_transaction()
    {
        Reply reply = _client.Create2("/a", [1, 2, 3]);
        Create2Response created = reply.Read<Create2Response>();
        Assert.Equal("/a", created.Path);
        Assert.Equal(new ZnodeStat(reply.Zxid, reply.Zxid, _driver.Wall, _driver.Wall, 0, 0, 0, 0, 3, 0, reply.Zxid), created.Stat);
        Assert.Equal(created.Stat, _client.Stat("/a"));
    }

    [Fact]
    public void Create_changes_only_the_parents_cversion_pzxid_and_child_count()
    {
        _client.CreateOrFail("/p");
        ZnodeStat before = _client.Stat("/p");
        _driver.Now += 50;
        Reply reply = _client.Create("/p/c");
        Assert.Equal(before with { Cversion = 1, NumChildren = 1, Pzxid = reply.Zxid }, _client.Stat("/p"));
    }

    [Theory]
    [InlineData(CreateMode.Ephemeral)]
    [InlineData(CreateMode.EphemeralSequential)]
    public void Ephemeral_znode_is_owned_by_the_session_that_created_it(CreateMode mode)
    {
        Assert.Equal(_client.SessionId, _client.Stat(_client.CreateOrFail("/e", mode)).EphemeralOwner);
        Assert.Equal(1, _driver.Replica.Statistics.EphemeralCount);
    }

    [Fact]
    public void Null_data_is_stored_as_null()
    {
        _client.Call(OpCode.Create, new CreateRequest("/n", null, Acl.Open, CreateMode.Persistent)).Read<CreateResponse>();
        GetDataResponse read = _client.GetData("/n").Read<GetDataResponse>();
        Assert.Null(read.Data);
        Assert.Equal(0, read.Stat.DataLength);
    }

    // Each request is invalid in two ways, and the expected error shows which of the two the server checks first.
    [Theory]
    [InlineData("bad path", 99, false, ErrorCode.BadArguments)]
    [InlineData("/a", 5, false, ErrorCode.Unimplemented)]
    [InlineData("/a", 6, false, ErrorCode.Unimplemented)]
    [InlineData("nopath", 0, false, ErrorCode.BadArguments)]
    [InlineData("/nul\0", 0, false, ErrorCode.BadArguments)]
    [InlineData("/absent/a", 0, false, ErrorCode.InvalidAcl)]
    [InlineData("/absent/", 0, true, ErrorCode.NoNode)]
    [InlineData("abc/d", 0, true, ErrorCode.NoNode)]
    [InlineData("/locked/", 0, true, ErrorCode.NoAuth)]
    [InlineData("/locked/there", 0, true, ErrorCode.NoAuth)]
    [InlineData("/open/", 0, true, ErrorCode.BadArguments)]
    [InlineData("//", 0, true, ErrorCode.BadArguments)]
    [InlineData("/", 0, true, ErrorCode.NodeExists)]
    [InlineData("/open", 0, true, ErrorCode.NodeExists)]
    [InlineData("/e/there", 0, true, ErrorCode.NoChildrenForEphemerals)]
    [InlineData("", 0, true, ErrorCode.BadArguments)]
    public void Invalid_create_returns_the_error_of_the_first_failed_check(string path, int mode, bool validAcl, ErrorCode expected)
    {
        _client.CreateOrFail("/open");
        _client.CreateOrFail("/e", CreateMode.Ephemeral);
        _client.Create("/locked", acl: NoCreatePermission);
        Zxid before = _driver.Replica.LastProcessed;
        Reply reply = _client.Call(OpCode.Create, new CreateRequest(path, [], validAcl ? Acl.Open : [], (CreateMode)mode));
        Assert.Equal(expected, reply.Error);
        Assert.Equal(before.Next.Value, reply.Zxid);
        Assert.IsType<ErrorTransaction>(_driver.Transactions.Last().Record);
        Assert.Null(_driver.Transactions.Last().Digest);
    }

    [Theory]
    [InlineData(OpCode.CreateContainer, 0, "/c", true)]
    [InlineData(OpCode.CreateContainer, 4, "/c", true)]
    [InlineData(OpCode.CreateContainer, 1, "/c", true)]
    [InlineData(OpCode.CreateContainer, 2, "/c0000000001", true)]
    [InlineData(OpCode.Create2, 4, "/c", false)]
    public void Opcode_decides_whether_a_container_is_created_regardless_of_the_mode_flag(OpCode code, int mode, string path, bool container)
    {
        _client.CreateOrFail("/other");
        Reply reply = _client.Call(code, new CreateRequest("/c", [], Acl.Open, (CreateMode)mode));
        Create2Response created = reply.Read<Create2Response>();
        Assert.Equal(path, created.Path);
        Assert.Equal(0, created.Stat.EphemeralOwner);
        Assert.Equal(container ? 1 : 0, _driver.Replica.State.Tree.Indexes.Containers.Count);
        Assert.Equal(0, _driver.Replica.Statistics.EphemeralCount);
    }

    [Fact]
    public void Sequence_number_is_the_count_of_children_ever_created()
    {
        _client.CreateOrFail("/s");
        Assert.Equal("/s/n0000000000", _client.CreateOrFail("/s/n", CreateMode.PersistentSequential));
        _client.CreateOrFail("/s/plain");
        Assert.Equal("/s/m0000000002", _client.CreateOrFail("/s/m", CreateMode.EphemeralSequential));
        _client.Delete("/s/plain");
        Assert.Equal("/s/n0000000003", _client.CreateOrFail("/s/n", CreateMode.PersistentSequential));
        Assert.Equal(ErrorCode.NodeExists, _client.Create("/s/n0000000003").Error);
        Assert.Equal("/s/0000000004", _client.CreateOrFail("/s/", CreateMode.PersistentSequential));
    }

    [Fact]
    public void Pipelined_sequential_creates_get_distinct_numbers()
    {
        _client.CreateOrFail("/s");
        _driver.AutoPersist = false;
        for (int i = 0; i < 5; i++)
            _client.Send(OpCode.Create, new CreateRequest("/s/n", [], Acl.Open, CreateMode.PersistentSequential));
        Assert.Equal(0, _client.Waiting);
        _driver.Persist();
        for (int i = 0; i < 5; i++)
            Assert.Equal($"/s/n000000000{i}", _client.Next().Read<CreateResponse>().Path);
    }

    [Fact]
    public void Sequential_create_warns_once_near_the_counter_limit_and_fails_at_the_limit()
    {
        _client.CreateOrFail("/s");
        DataTree tree = _driver.Replica.State.Tree;
        tree.RaiseParent("/s/n", int.MaxValue - 10_000_001, new Zxid(1));
        _client.CreateOrFail("/s/n", CreateMode.PersistentSequential);
        Assert.Empty(Reported(TraceKind.SequenceNearlyExhausted));
        _client.CreateOrFail("/s/n", CreateMode.PersistentSequential);
        _client.CreateOrFail("/s/n", CreateMode.EphemeralSequential);
        Assert.Contains(" /s before", Assert.Single(Reported(TraceKind.SequenceNearlyExhausted)).Detail, StringComparison.Ordinal);

        tree.RaiseParent("/s/n", int.MaxValue - 1, new Zxid(1));
        Assert.Equal("/s/n2147483646", _client.CreateOrFail("/s/n", CreateMode.PersistentSequential));
        Assert.Equal(ErrorCode.NodeExists, _client.Create("/s/n", mode: CreateMode.PersistentSequential).Error);
        Assert.Equal("/s/plain", _client.CreateOrFail("/s/plain"));
        Assert.Equal(int.MaxValue, tree.Find("/s")!.Value.Stat.Cversion);
        Assert.Equal(ErrorCode.NodeExists, _client.Create("/s/n", mode: CreateMode.EphemeralSequential).Error);
        Assert.Single(Reported(TraceKind.SequenceNearlyExhausted));
        Assert.Contains(" /s ", Assert.Single(Reported(TraceKind.SequenceExhausted)).Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Multi_fails_as_a_whole_if_a_sequential_create_in_it_exceeds_the_counter_limit()
    {
        _client.CreateOrFail("/s");
        _driver.Replica.State.Tree.RaiseParent("/s/n", int.MaxValue - 1, new Zxid(1));
        MultiOperation create = new(OpCode.Create, "/s/n", [], Acl.Open, CreateMode.PersistentSequential);
        Assert.Equal([ErrorCode.Ok, ErrorCode.NodeExists], _client.MultiResults(create, create).Select(result => result.Error));
        Assert.Equal("/s/n2147483646", _client.CreateOrFail("/s/n", CreateMode.PersistentSequential));
    }

    private List<TraceEvent> Reported(TraceKind kind) => _driver.Trace.FindAll(trace => trace.Kind == kind);

    [Theory]
    [InlineData("/./a")]
    [InlineData("/../a")]
    [InlineData("/a//b")]
    [InlineData("/\u0001")]
    [InlineData("/\uD83D\uDE00")]
    public void Paths_are_validated_as_by_Apache(string path)
    {
        _client.CreateOrFail("/a");
        Assert.Contains(_client.Create(path).Error, new[] { ErrorCode.BadArguments, ErrorCode.NoNode });
    }

    [Theory]
    [InlineData("/.a")]
    [InlineData("/...")]
    [InlineData("/ä")]
    [InlineData("/with space")]
    public void Znode_names_with_unusual_characters_are_accepted(string path) => Assert.Equal(path, _client.CreateOrFail(path));
}
