using System.Text;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;

namespace Coordination.Server.Tests.Operations;

/// <summary>The server measures each registered application, and none can block the administrator by filling the tree.</summary>
public sealed class ApplicationLimitTests
{
    private readonly ReplicaDriver _server = new(new ReplicaOptions
    {
        Rules = new() { EnforceQuota = true },
        Access = new() { SuperDigest = DigestIdentity.Create("super", "pw") },
    });

    private readonly TestClient _client;

    public ApplicationLimitTests()
    {
        _client = _server.Connect();
        _client.CreateOrFail("/apps");
        _client.CreateOrFail("/apps/:registry");
    }

    private long TreeBytes => _server.Replica.State.Tree.MemoryBytes;

    private IReadOnlyList<ApplicationUsage> Applications => _server.Replica.State.Quotas.Applications.Read();

    [Fact]
    public void An_applications_size_follows_its_writes_and_is_the_same_after_a_restart()
    {
        Register("shop", """{"root":"/shop"}""");
        long without = TreeBytes;
        _client.CreateOrFail("/shop", data: new byte[10]);
        Assert.Equal(10, Assert.Single(Applications).DataBytes);

        _client.CreateOrFail("/shop/größe", data: new byte[100]);
        _client.CreateOrFail("/shop/gone", data: new byte[7]);
        _client.SetData("/shop/größe", new byte[30]);
        _client.Delete("/shop/gone");
        long memory = TreeBytes - without;
        _client.CreateOrFail("/shopping", data: new byte[5]);

        foreach (ReplicaDriver server in (ReplicaDriver[])[_server, new(_server.Options, _server.Recover())])
        {
            ApplicationUsage shop = Assert.Single(server.Replica.State.Quotas.Applications.Read());
            Assert.Equal(("shop", 2L, 40L, memory), (shop.Name, shop.Znodes, shop.DataBytes, shop.MemoryBytes));
        }

        _client.Delete("/apps/:registry/shop");
        Assert.Empty(Applications);
    }

    [Theory]
    [InlineData("b", "")]
    [InlineData("b", "[]")]
    [InlineData("b", """{"root":5}""")]
    [InlineData("b", """{"root":"/"}""")]
    [InlineData("b", """{"root":"/\ud800"}""")]
    [InlineData("b", """{"root":"/a/inside"}""")]
    [InlineData("two words", """{"root":"/b"}""")]
    public void A_record_that_the_tool_would_not_write_is_skipped(string name, string record)
    {
        Register("a", """{"root":"/a"}""");
        Register(name, record);

        Assert.Equal("a", Assert.Single(Applications).Name);
    }

    [Fact]
    public void The_number_of_measured_applications_is_bounded()
    {
        for (int i = 0; i <= ApplicationTable.Capacity; i++)
            Register($"a{i}", $$"""{"root":"/a{{i}}"}""");

        Assert.Equal(ApplicationTable.Capacity, Applications.Count);
    }

    [Theory]
    [InlineData(true, ErrorCode.Ok)]
    [InlineData(false, ErrorCode.NotReadOnly)]
    public void Only_the_superusers_records_and_ACLs_may_exceed_a_full_tree_and_its_reserve(bool isSuperuser, ErrorCode expected)
    {
        if (isSuperuser)
            _client.AddDigest("super:pw");
        _server.Replica.Statistics.TreeLimit.Smallest = new VoterLimit(2, TreeBytes, ReserveBytes: 0);
        static MultiOperation Create(string path) => new(OpCode.Create, path, [], Acl.Open);

        Assert.Equal(expected, _client.Create("/zookeeper/administration", mode: CreateMode.Ephemeral).Error);
        Assert.Equal(expected, _client.SetData("/apps/:registry", new byte[100]).Error);
        Assert.Equal(expected, _client.MultiResults(Create("/zookeeper/quota/a"), Create("/zookeeper/quota/b"))[0].Error);
        Assert.Equal(ErrorCode.NotReadOnly, _client.Create("/apps/:registry2").Error);
        Assert.Equal(ErrorCode.NotReadOnly, _client.MultiResults(Create("/data"), Create("/zookeeper/quota/c"))[0].Error);
        Assert.Equal(expected, _client.Error(OpCode.SetAcl, new SetAclRequest("/apps", [new(Permissions.All, "ip", "192.0.2.1")], -1)));
    }

    [Fact]
    public void Without_a_superuser_a_quota_can_be_set_from_the_reserve()
    {
        _server.Replica.Statistics.TreeLimit.Smallest = new VoterLimit(2, TreeBytes, ReserveBytes: 256 << 10);

        _client.CreateOrFail("/zookeeper/quota/a");
        _client.CreateOrFail("/zookeeper/quota/a/zookeeper_limits", data: "count=5"u8.ToArray());

        Assert.Equal(ErrorCode.Ok, _client.SetData("/zookeeper/quota/a/zookeeper_limits", "count=5000"u8.ToArray()).Error);
        Assert.Equal(ErrorCode.NotReadOnly, _client.SetData("/zookeeper/quota/a", new byte[2000]).Error);
    }

    [Fact]
    public void A_full_quota_above_the_registry_does_not_block_the_superuser()
    {
        _client.CreateOrFail("/zookeeper/quota/apps");
        _client.CreateOrFail("/zookeeper/quota/apps/zookeeper_limits", data: "byteHardLimit=0"u8.ToArray());
        _client.CreateOrFail("/zookeeper/quota/apps/zookeeper_stats");
        _client.AddDigest("super:pw");

        Assert.Equal(ErrorCode.QuotaExceeded, _client.SetData("/apps", [1]).Error);
        Assert.Equal(ErrorCode.Ok, _client.SetData("/apps/:registry", [1]).Error);
    }

    private void Register(string name, string record) => _client.CreateOrFail($"/apps/:registry/{name}", data: Encoding.UTF8.GetBytes(record));
}
