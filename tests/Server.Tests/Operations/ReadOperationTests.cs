using Coordination.Protocol;

namespace Coordination.Server.Tests.Operations;

public sealed class ReadOperationTests
{
    private readonly ReplicaDriver _driver = new();
    private readonly TestClient _client;

    public ReadOperationTests()
    {
        _client = _driver.Connect();
        _client.CreateOrFail("/a", data: [1, 2]);
        _client.CreateOrFail("/a/x");
        _client.CreateOrFail("/a/y");
        _client.Create("/hidden", acl: [new(Permissions.Write | Permissions.Create, "world", "anyone")]);
    }

    public static TheoryData<OpCode> Reads => [OpCode.GetData, OpCode.GetChildren, OpCode.GetChildren2, OpCode.GetAllChildrenNumber, OpCode.GetAcl];

    [Theory]
    [MemberData(nameof(Reads))]
    public void Read_reports_NoNode_for_a_missing_path_and_NoAuth_without_permission(OpCode code)
    {
        Assert.Equal(ErrorCode.NoNode, _client.Error(code, new GetDataRequest("/absent", false)));
        Assert.Equal(ErrorCode.NoNode, _client.Error(code, new GetDataRequest("garbage", false)));
        Assert.Equal(ErrorCode.NoNode, _client.Error(code, new GetDataRequest("/a/", false)));
        Assert.Equal(ErrorCode.NoAuth, _client.Error(code, new GetDataRequest("/hidden", false)));
    }

    [Theory]
    [MemberData(nameof(Reads))]
    public void The_empty_path_addresses_the_root(OpCode code) =>
        Assert.Equal(ErrorCode.Ok, _client.Call(code, new GetDataRequest("", false)).Error);

    [Fact]
    public void Exists_distinguishes_an_invalid_path_a_denied_permission_and_a_missing_znode()
    {
        Assert.Equal(ErrorCode.BadArguments, _client.Exists("/a\0").Error);
        Assert.Equal(ErrorCode.NoAuth, _client.Exists("/hidden").Error);
        Assert.Equal(ErrorCode.NoNode, _client.Exists("/absent").Error);
        Assert.Equal(ErrorCode.NoNode, _client.Exists("/a/").Error);
    }

    [Fact]
    public void Children_are_listed_by_name_with_or_without_the_stat()
    {
        Assert.Equal(["x", "y"], _client.Children("/a"));
        GetChildren2Response both = _client.Call(OpCode.GetChildren2, new GetChildrenRequest("/a", false)).Read<GetChildren2Response>();
        Assert.Equal(["x", "y"], both.Children!);
        Assert.Equal(_client.Stat("/a"), both.Stat);
        Assert.Equal(["zookeeper", "a", "hidden"], _client.Children("/"));
    }

    [Theory]
    [InlineData("/", 7)]
    [InlineData("/a", 2)]
    [InlineData("/a/x", 0)]
    public void GetAllChildrenNumber_counts_all_descendants(string path, int expected) => Assert.Equal(
        expected,
        _client.Call(OpCode.GetAllChildrenNumber, new GetAllChildrenNumberRequest(path)).Read<GetAllChildrenNumberResponse>().Total);

    [Theory]
    [InlineData(null, 2)]
    [InlineData("", 2)]
    [InlineData("  ", 2)]
    [InlineData("/", 2)]
    [InlineData("/a/e", 1)]
    [InlineData("/e", 1)]
    [InlineData("/nothing", 0)]
    [InlineData("/a/", 1)]
    [InlineData("/a/e1", 1)]
    [InlineData("/a/e12", 0)]
    [InlineData("/b/e", 0)]
    [InlineData("a", 0)]
    [InlineData("/ae", 0)]
    public void GetEphemerals_returns_only_the_sessions_own_ephemerals_that_match_the_prefix(string? prefix, int expected)
    {
        _client.CreateOrFail("/a/e1", CreateMode.Ephemeral);
        _client.CreateOrFail("/e2", CreateMode.Ephemeral);
        _driver.Connect().CreateOrFail("/foreign", CreateMode.Ephemeral);
        Assert.Equal(expected, _client.Call(OpCode.GetEphemerals, new GetEphemeralsRequest(prefix)).Read<GetEphemeralsResponse>().Paths!.Count);
    }

    [Fact]
    public void WhoAmI_lists_users_without_their_secrets()
    {
        _client.AddDigest("bob:secret");
        WhoAmIResponse me = _client.Call(OpCode.WhoAmI, default(EmptyRecord)).Read<WhoAmIResponse>();
        Assert.Equal([new ClientInfo("ip", "127.0.0.1"), new ClientInfo("digest", "bob")], me.Identities!);
    }

    [Fact]
    public void Read_reply_carries_the_last_zxid_and_does_not_increment_it()
    {
        Zxid last = _driver.Replica.LastProcessed;
        Assert.Equal(last.Value, _client.GetData("/a").Zxid);
        Assert.Equal(last.Value, _client.Exists("/absent").Zxid);
        Assert.Equal(last, _driver.Replica.LastProcessed);
    }

    [Fact]
    public void MultiRead_answers_each_operation_independently_and_sets_no_watch()
    {
        MultiOperation[] reads =
        [
            new(OpCode.GetData, "/a"), new(OpCode.GetData, "/absent"), new(OpCode.GetChildren, "/a"), new(OpCode.GetChildren, "/hidden"),
        ];
        Reply reply = _client.Call(OpCode.MultiRead, new MultiRequest(reads));
        IReadOnlyList<MultiResult> results = reply.Read<MultiResponse>().Results;
        Assert.Equal([1, 2], results[0].Data!);
        Assert.Equal(_client.Stat("/a"), results[0].Stat);
        Assert.Equal(ErrorCode.NoNode, results[1].Error);
        Assert.Equal(["x", "y"], results[2].Children!);
        Assert.Equal(ErrorCode.NoAuth, results[3].Error);
        Assert.Equal(0, _driver.Replica.Statistics.WatchCount);
    }

    [Fact]
    public void MultiRead_that_contains_a_write_is_refused_without_consuming_a_zxid()
    {
        Zxid last = _driver.Replica.LastProcessed;
        Assert.Equal(ErrorCode.MarshallingError, _client.Error(OpCode.MultiRead, new MultiRequest([new(OpCode.Delete, "/a/x")])));
        Assert.Equal(last, _driver.Replica.LastProcessed);
        Assert.Empty(_client.Call(OpCode.MultiRead, new MultiRequest([])).Read<MultiResponse>().Results);
    }
}
