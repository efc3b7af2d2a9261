using System.Text;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Operations;

public sealed class QuotaTests
{
    private const string Limits = "/zookeeper/quota/a/zookeeper_limits";
    private const string Usage = "/zookeeper/quota/a/zookeeper_stats";

    private readonly ReplicaDriver _driver = new(Enforcing);
    private readonly TestClient _client;

    public QuotaTests()
    {
        _client = _driver.Connect();
        _client.CreateOrFail("/a", data: [1, 2, 3]);
        _client.CreateOrFail("/a/b", data: [1, 2, 3, 4]);
        _client.CreateOrFail("/a/b/c");
    }

    private static ReplicaOptions Enforcing => new() { TickMilliseconds = 200_000, Rules = new WriteRules { EnforceQuota = true } };

    [Fact]
    public void Quota_usage_is_computed_when_the_stats_znode_is_created_and_then_kept_current()
    {
        Limit("/a", "count=-1,bytes=-1");
        Assert.Equal("count=3,bytes=7", Text(Usage));
        _client.CreateOrFail("/a/d", data: [1, 2]);
        Assert.Equal("count=4,bytes=9", Text(Usage));
        _client.SetData("/a/b", [1]);
        Assert.Equal("count=4,bytes=6", Text(Usage));
        _client.SetData("/a/b", null);
        Assert.Equal("count=4,bytes=5", Text(Usage));
        _client.Delete("/a/d");
        _client.Delete("/a/b/c");
        Assert.Equal("count=2,bytes=3", Text(Usage));
        _client.CreateOrFail("/other", data: [1]);
        _client.CreateOrFail("/ab", data: [1]);
        Assert.Equal("count=2,bytes=3", Text(Usage));
    }

    [Fact]
    public void Quota_stats_znodes_created_in_a_multi_get_the_usage_from_after_its_last_operation()
    {
        _client.Multi(
            new MultiOperation(OpCode.Create, "/zookeeper/quota/a", null, Acl.Open),
            new MultiOperation(OpCode.Create, Usage, null, Acl.Open),
            new MultiOperation(OpCode.Create, "/a/m", [1, 2], Acl.Open),
            new MultiOperation(OpCode.Create, "/zookeeper/quota/a/b", null, Acl.Open),
            new MultiOperation(OpCode.Create, "/zookeeper/quota/a/b/zookeeper_stats", null, Acl.Open),
            new MultiOperation(OpCode.Create, "/zookeeper/quota/a/m", null, Acl.Open),
            new MultiOperation(OpCode.Create, "/zookeeper/quota/a/m/zookeeper_stats", null, Acl.Open),
            new MultiOperation(OpCode.SetData, "/zookeeper/quota/a/m/zookeeper_stats", "mine"u8.ToArray(), Version: -1));
        Assert.Equal("count=4,bytes=9", Text(Usage));
        Assert.Equal("count=2,bytes=4", Text("/zookeeper/quota/a/b/zookeeper_stats"));
        Assert.Equal("mine", Text("/zookeeper/quota/a/m/zookeeper_stats"));
    }

    [Fact]
    public void Multi_that_creates_many_nested_quota_stats_znodes_walks_the_subtree_once()
    {
        const int Depth = 300;
        string deep = "/deep";
        _client.CreateOrFail(deep);
        _client.CreateOrFail("/zookeeper/quota/deep");
        for (int i = 1; i < Depth; i++)
        {
            deep += "/d";
            _client.CreateOrFail(deep);
            _client.CreateOrFail("/zookeeper/quota" + deep);
        }

        for (int i = 0; i < 3000; i++)
            _client.CreateOrFail($"{deep}/{i}");
        List<MultiOperation> usages = [];
        for (string path = deep; path.Length > 0; path = path[..path.LastIndexOf('/')])
            usages.Add(new MultiOperation(OpCode.Create, $"/zookeeper/quota{path}/zookeeper_stats", null, Acl.Open));
        usages.Reverse();
        _client.Multi([.. usages]);
        Assert.InRange(_driver.Replica.State.Quotas.Walked, 3000, 3000 + (3 * Depth));
        Assert.Equal($"count={3000 + Depth},bytes=0", Text("/zookeeper/quota/deep/zookeeper_stats"));
        Assert.Equal("count=3001,bytes=0", Text($"/zookeeper/quota{deep}/zookeeper_stats"));
    }

    [Fact]
    public void Every_kind_of_znode_deletion_lowers_the_quota_usage()
    {
        Limit("/a", "count=-1,bytes=-1");
        TestClient other = _driver.Connect();
        other.CreateOrFail("/a/e", CreateMode.Ephemeral, [1, 2]);
        _client.Call(OpCode.CreateContainer, new CreateRequest("/a/k", [5], Acl.Open, CreateMode.Container)).Read<Create2Response>();
        _client.CreateOrFail("/a/k/x");
        _client.Delete("/a/k/x");
        Assert.Equal("count=5,bytes=10", Text(Usage));
        other.Call(OpCode.CloseSession, default(EmptyRecord));
        Assert.Equal("count=4,bytes=8", Text(Usage));
        _driver.Advance(60_000);
        Assert.Equal("count=3,bytes=7", Text(Usage));
        _client.Multi(new MultiOperation(OpCode.Create, "/a/m", [1], Acl.Open), new MultiOperation(OpCode.Delete, "/a/b/c"));
        Assert.Equal("count=3,bytes=8", Text(Usage));
        _client.Multi(new MultiOperation(OpCode.Create, "/a/n", [1], Acl.Open), new MultiOperation(OpCode.Check, "/none"));
        Assert.Equal("count=3,bytes=8", Text(Usage));
    }

    [Fact]
    public void Updating_the_quota_stats_znode_changes_no_version_or_mtime_and_fires_no_watch()
    {
        Limit("/a", "count=-1,bytes=-1");
        ZnodeStat before = _client.Stat(Usage);
        _client.Exists(Usage, watch: true);
        _driver.Now += 500;
        for (int i = 0; i < 10; i++)
            _client.CreateOrFail($"/a/x{i}");
        Assert.Equal("count=13,bytes=7", Text(Usage));
        Assert.Equal(before with { DataLength = before.DataLength + 1 }, _client.Stat(Usage));
        Assert.Empty(_client.Events());
    }

    [Theory]
    [InlineData("count=3,bytes=-1", ErrorCode.Ok, ErrorCode.Ok, ErrorCode.Ok)]
    [InlineData("count=-1,bytes=7", ErrorCode.Ok, ErrorCode.Ok, ErrorCode.Ok)]
    [InlineData("count=-1,bytes=-1=;countHardLimit=3", ErrorCode.QuotaExceeded, ErrorCode.QuotaExceeded, ErrorCode.Ok)]
    [InlineData("count=-1,bytes=-1=;byteHardLimit=7", ErrorCode.Ok, ErrorCode.QuotaExceeded, ErrorCode.QuotaExceeded)]
    [InlineData("count=-1,bytes=-1=;byteHardLimit=8;countHardLimit=3", ErrorCode.QuotaExceeded, ErrorCode.QuotaExceeded, ErrorCode.Ok)]
    [InlineData("count=1,bytes=1=;byteHardLimit=8;countHardLimit=4", ErrorCode.Ok, ErrorCode.Ok, ErrorCode.Ok)]
    [InlineData("", ErrorCode.Ok, ErrorCode.Ok, ErrorCode.Ok)]
    public void Hard_quota_rejects_writes_and_soft_quota_does_not(string limits, ErrorCode createEmpty, ErrorCode create, ErrorCode set)
    {
        Limit("/a", limits);
        Assert.Equal(set, _client.SetData("/a", [1, 2, 3, 4]).Error);
        if (set == ErrorCode.Ok)
            _client.SetData("/a", [1, 2, 3]);
        Assert.Equal(create, _client.Create("/a/n", [1]).Error);
        if (create == ErrorCode.Ok)
            _client.Delete("/a/n");
        Assert.Equal(createEmpty, _client.Create("/a/e", []).Error);
    }

    [Fact]
    public void QuotaExceeded_takes_precedence_over_BadVersion_but_not_over_other_errors()
    {
        Limit("/a", "count=0,bytes=0=;byteHardLimit=0;countHardLimit=0");
        Assert.Equal(ErrorCode.QuotaExceeded, _client.SetData("/a", new byte[10], version: 99).Error);
        Assert.Equal(ErrorCode.BadVersion, _client.SetData("/a", [3, 2, 1], version: 99).Error);
        Assert.Equal(ErrorCode.Ok, _client.SetData("/a", [3, 2, 1]).Error);
        Assert.Equal(ErrorCode.NodeExists, _client.Create("/a/b").Error);
        Assert.Equal(ErrorCode.NoNode, _client.Create("/a/none/x").Error);
        Assert.Equal(ErrorCode.BadArguments, _client.Create("/a/").Error);
        Reply refused = _client.Create("/a/x");
        Assert.Equal((ErrorCode.QuotaExceeded, _driver.Replica.LastProcessed.Value), (refused.Error, refused.Zxid));
        Assert.IsType<ErrorTransaction>(_driver.Transactions.Last().Record);
        Assert.Equal(ErrorCode.Ok, _client.Delete("/a/b/c").Error);
    }

    [Fact]
    public void Operation_that_exceeds_a_quota_fails_the_whole_multi()
    {
        Limit("/a", "count=-1,bytes=-1=;countHardLimit=3");
        IReadOnlyList<MultiResult> results = _client.MultiResults(
            new(OpCode.Create, "/free", [], Acl.Open), new(OpCode.Create, "/a/x", [], Acl.Open), new(OpCode.Delete, "/free"));
        Assert.Equal([ErrorCode.Ok, ErrorCode.QuotaExceeded, ErrorCode.RuntimeInconsistency], results.Select(result => result.Error));
        Assert.Equal(ErrorCode.NoNode, _client.Exists("/free").Error);
        Assert.Equal("count=3,bytes=7", Text(Usage));
    }

    [Fact]
    public void Multi_can_exceed_a_quota_because_each_create_is_checked_only_against_the_committed_usage()
    {
        Limit("/a", "count=-1,bytes=-1=;countHardLimit=4");
        Assert.All(
            _client.MultiResults(new(OpCode.Create, "/a/x", [], Acl.Open), new(OpCode.Create, "/a/y", [], Acl.Open)),
            result => Assert.Equal(ErrorCode.Ok, result.Error));
        Assert.Equal("count=5,bytes=7", Text(Usage));
        Assert.Equal(ErrorCode.QuotaExceeded, _client.Create("/a/z").Error);
    }

    [Fact]
    public void Write_that_frees_space_is_allowed_above_a_quota()
    {
        Limit("/a", "count=-1,bytes=-1=;byteHardLimit=1;countHardLimit=1");
        Assert.Equal(ErrorCode.BadVersion, _client.SetData("/a/b", [1, 2, 3], version: 99).Error);
        Assert.Equal(ErrorCode.Ok, _client.SetData("/a/b", [1, 2, 3]).Error);
        Assert.Equal(ErrorCode.QuotaExceeded, _client.SetData("/a/b", [1, 2, 3, 4]).Error);
        Assert.Equal("count=3,bytes=6", Text(Usage));
    }

    [Theory]
    [InlineData("set /a/b 1", -1, "count=3,bytes=4")]
    [InlineData("set /a 5,set /a/b 1", -1, "count=3,bytes=6")]
    [InlineData("create /a/x 2,delete /a/b/c,delete /a/b", -1, "count=2,bytes=5")]
    [InlineData("delete /a/b/c,create /a/x 0", -1, "count=3,bytes=7")]
    [InlineData("set /a/b 1,create /other 9", -1, "count=3,bytes=4")]
    [InlineData("set /a 5,set /a/b 3", 0, "count=3,bytes=7")]
    [InlineData("set /a/b 0,create /a/x 1", 1, "count=3,bytes=7")]
    [InlineData("delete /a/b/c,create /a/x 1", 1, "count=3,bytes=7")]
    [InlineData("delete /spare,create /a/x 0", 1, "count=3,bytes=7")]
    public void Multi_is_allowed_above_a_quota_unless_it_adds_to_an_exceeded_limit(string operations, int refused, string usage)
    {
        _client.CreateOrFail("/spare", data: new byte[100]);
        Limit("/spare", "count=-1,bytes=-1");
        Limit("/a", "count=-1,bytes=-1=;byteHardLimit=1;countHardLimit=1");

        List<MultiResult> results = [.. _client.MultiResults([.. operations.Split(',').Select(Parse)])];

        Assert.Equal((refused, usage), (results.FindIndex(static result => result.Error == ErrorCode.QuotaExceeded), Text(Usage)));
        Assert.Equal(refused < 0 ? 0 : 1, _driver.Replica.State.Quotas.Find("/a")!.Rejected);
        Assert.Equal(0, _driver.Recover().DigestMismatches);

        static MultiOperation Parse(string text) => text.Split(' ') switch
        {
            ["set", var path, [var length]] => new(OpCode.SetData, path, new byte[length - '0'], Version: -1),
            ["create", var path, [var length]] => new(OpCode.Create, path, new byte[length - '0'], Acl.Open),
            var delete => new(OpCode.Delete, delete[1], Version: -1),
        };
    }

    /// <summary>Partitioners, also those of earlier releases, learn in this way that a released lock would not be admitted again.</summary>
    [Theory]
    [InlineData(1, ErrorCode.QuotaExceeded, ErrorCode.RuntimeInconsistency)]
    [InlineData(7, ErrorCode.Ok, ErrorCode.BadVersion)]
    public void Multi_that_cannot_commit_reports_an_exceeded_quota_as_Apache_does(int limit, ErrorCode set, ErrorCode check)
    {
        Limit("/a", FormattableString.Invariant($"count=-1,bytes=-1=;byteHardLimit={limit}"));
        IReadOnlyList<MultiResult> results = _client.MultiResults(
            new(OpCode.SetData, "/a/b", [], Version: -1), new(OpCode.Check, "/a", Version: int.MaxValue));
        Assert.Equal([set, check], results.Select(result => result.Error));
    }

    [Fact]
    public void Only_the_quota_of_the_nearest_ancestor_applies()
    {
        Limit("/a", "count=-1,bytes=-1");
        Limit("/a/b", "count=-1,bytes=-1=;countHardLimit=2");
        Assert.Equal(ErrorCode.QuotaExceeded, _client.Create("/a/b/x").Error);
        _client.CreateOrFail("/a/y");
        Assert.Equal("count=4,bytes=7", Text(Usage));
        _client.SetData("/a/b", [1, 2, 3, 4, 5]);
        Assert.Equal("count=4,bytes=7", Text(Usage));
        Assert.Equal("count=2,bytes=5", Text("/zookeeper/quota/a/b/zookeeper_stats"));
    }

    [Fact]
    public void Deleting_the_zookeeper_limits_znode_removes_the_quota()
    {
        Limit("/a", "count=-1,bytes=-1=;countHardLimit=1");
        _client.Delete(Limits);
        _client.CreateOrFail("/a/x");
        Assert.Equal("count=3,bytes=7", Text(Usage));
        _client.Delete(Usage);
        Assert.True(_driver.Replica.State.Quotas.IsEmpty);
    }

    [Theory]
    [InlineData("count=100,bytes=7=;zeta=1;alpha=2", "count=101,bytes=9=;alpha=2;zeta=1")]
    [InlineData("bytes=5;;,count=+2", "count=3,bytes=7")]
    [InlineData("count=,bytes=", "count=0,bytes=1")]
    [InlineData("", "count=0,bytes=1")]
    [InlineData("count=x,,=;nonsense", "count=0,bytes=1")]
    [InlineData("count=4,bytes=4=;countHardLimit=9;byteHardLimit=-1", "count=5,bytes=6=;byteHardLimit=-1;countHardLimit=9")]
    public void Quota_stats_written_by_a_client_are_parsed_leniently_and_then_updated(string written, string after)
    {
        Limit("/a", "count=-1,bytes=-1");
        _client.SetData(Usage, Encoding.UTF8.GetBytes(written)).Read<SetDataResponse>();
        _client.CreateOrFail("/a/x", data: [1, 2]);
        Assert.Equal(after, Text(Usage));
    }

    [Theory]
    [InlineData("/zookeeper/quota/zookeeper_limits")]
    [InlineData("/zookeeper/quota/zookeeper_stats")]
    [InlineData("/zookeeper/zookeeper_limits")]
    [InlineData("/zookeeper/quotax/zookeeper_limits")]
    [InlineData("/zookeeper_limits")]
    public void Quota_limits_znode_outside_a_valid_quota_path_has_no_effect(string path)
    {
        if (path.Contains("quotax", StringComparison.Ordinal))
            _client.CreateOrFail("/zookeeper/quotax");
        _client.CreateOrFail(path, data: "count=-1,bytes=-1=;countHardLimit=1"u8.ToArray());
        Assert.True(_driver.Replica.State.Quotas.IsEmpty);
        _client.CreateOrFail("/x");
        Assert.Equal(ErrorCode.Ok, _client.Delete(path).Error);
    }

    [Fact]
    public void Quota_causes_no_error_if_its_stats_znode_or_the_limited_znode_is_missing()
    {
        _client.CreateOrFail("/zookeeper/quota/a");
        _client.CreateOrFail(Limits, data: "count=-1,bytes=-1=;countHardLimit=1"u8.ToArray());
        _client.CreateOrFail("/a/x");
        _client.Call(OpCode.Create, new CreateRequest(Usage, null, Acl.Open, CreateMode.Persistent)).Read<CreateResponse>();
        Assert.Equal("count=4,bytes=7", Text(Usage));
        Limit("/none", "count=-1,bytes=-1");
        Assert.Equal("count=0,bytes=0", Text("/zookeeper/quota/none/zookeeper_stats"));
        Assert.Equal(0, _driver.Recover().DigestMismatches);
    }

    [Fact]
    public void Exceeded_quota_is_logged_once_per_minute()
    {
        Limit("/a", "count=3,bytes=-1");
        _client.CreateOrFail("/a/x");
        _client.CreateOrFail("/a/y");
        TraceEvent reported = Assert.Single(_driver.Trace, trace => trace.Kind == TraceKind.QuotaExceeded);
        Assert.Equal("/a [current count=4, softCountLimit=3]", reported.Detail);
        _driver.Now += 60_000;
        _client.CreateOrFail("/a/z");
        Assert.Equal(2, _driver.Trace.Count(trace => trace.Kind == TraceKind.QuotaExceeded));
    }

    [Fact]
    public void Exceeding_a_hard_quota_is_only_logged_if_enforceQuota_is_off()
    {
        var driver = new ReplicaDriver();
        TestClient client = driver.Connect();
        client.CreateOrFail("/a");
        Limit(client, "/a", "count=-1,bytes=-1=;byteHardLimit=1");
        Assert.Equal(ErrorCode.Ok, client.SetData("/a", [1, 2]).Error);
        Assert.Equal("/a [current bytes=2, hardByteLimit=1]", Assert.Single(driver.Trace, trace => trace.Kind == TraceKind.QuotaExceeded).Detail);
    }

    [Fact]
    public void Restart_recovers_the_quotas_and_recounts_usage_after_loading_a_snapshot()
    {
        Limit("/a", "count=-1,bytes=-1=;countHardLimit=4");
        Limit("/a/b", "count=-1,bytes=-1");
        _client.SetData(Usage, "count=1,bytes=77"u8.ToArray());
        _client.CreateOrFail("/a/x", data: [9]);
        Assert.Equal("count=2,bytes=78", Text(Usage));

        // Replaying the log reproduces the usage. Loading a snapshot recounts it, including subtrees with their own quota.
        RecoveredState replayed = _driver.Recover();
        Assert.Equal("count=2,bytes=78", Encoding.UTF8.GetString(replayed.Tree.Find(Usage)!.Value.Data.Span));
        Assert.Equal(Tree.SnapshotBytes.Describe(_driver.Replica.State.Tree), Tree.SnapshotBytes.Describe(replayed.Tree));

        var loaded = new RecoveredState(replayed.Tree, [], replayed.LastZxid);
        var driver = new ReplicaDriver(Enforcing, loaded);
        TestClient client = driver.Connect();
        Assert.Equal("count=4,bytes=8", Text(client, Usage));
        Assert.Equal("count=2,bytes=4", Text(client, "/zookeeper/quota/a/b/zookeeper_stats"));
        Assert.Equal(ErrorCode.QuotaExceeded, client.Create("/a/y").Error);
        Assert.Equal(ErrorCode.Ok, client.Create("/a/b/y").Error);
    }

    private static void Limit(TestClient client, string path, string limits)
    {
        string at = "/zookeeper/quota";
        foreach (string name in path.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            at += "/" + name;
            if (client.Exists(at).Error == ErrorCode.NoNode)
                client.CreateOrFail(at);
        }

        client.CreateOrFail(at + "/zookeeper_limits", data: Encoding.UTF8.GetBytes(limits));
        client.CreateOrFail(at + "/zookeeper_stats", data: "count=0,bytes=0"u8.ToArray());
    }

    private static string Text(TestClient client, string path) =>
        Encoding.UTF8.GetString(client.GetData(path).Read<GetDataResponse>().Data!);

    private void Limit(string path, string limits) => Limit(_client, path, limits);

    private string Text(string path) => Text(_client, path);
}
