using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Tests.Admin.Http;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Tests.Replication.Ensemble;
using Coordination.Server.Tree;
using Coordination.Testing;

namespace Coordination.Server.Tests.Operations;

public sealed class InheritedAclTests
{
    private static readonly Acl[] Owner = [new(Permissions.All, "digest", DigestIdentity.Create("orders", "pw"))];

    private static readonly ReplicaOptions Options = new() { Access = new AccessRules { InheritsAcls = true } };

    private readonly ReplicaDriver _driver = new(Options);

    [Fact]
    public void Client_that_may_not_read_the_root_still_reads_the_identity_stat_and_the_members()
    {
        TestClient client = _driver.Connect();
        Protect(client, "/");

        Assert.Equal(ErrorCode.Ok, client.Exists("/zookeeper").Error);
        Assert.Equal(ErrorCode.Ok, client.GetData("/zookeeper/config").Error);
        Assert.Equal(ErrorCode.NoAuth, client.Exists("/zookeeper/quota").Error);
        Assert.Equal(ErrorCode.NoAuth, client.Create("/zookeeper/quota/a").Error);

        Protect(AsOwner(_driver.Connect()), "/zookeeper");
        Assert.Equal(ErrorCode.NoAuth, client.Exists("/zookeeper").Error);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Open_or_empty_ACL_that_a_snapshot_stores_under_an_ordinary_id_inherits(bool isEmpty)
    {
        DataTree tree = new();
        tree.Acls.Restore(7, isEmpty ? [] : [.. Acl.Open]);
        Assert.True(tree.Restore("/a", new SnapshotZnode { AclId = 7, NameHash = Server.Slabs.SlabHash.Of("a") }, []));
        TestClient client = new ReplicaDriver(Options, new RecoveredState(tree, [], Zxid.Zero)).Connect();
        client.CreateOrFail("/a/b");
        Protect(client, "/");

        Assert.Equal(ErrorCode.NoAuth, client.GetData("/a/b").Error);
        Assert.Equal(ErrorCode.NoAuth, client.SetData("/a/b", []).Error);
        Assert.Equal(ErrorCode.NoAuth, client.Delete("/a/b").Error);
    }

    [Fact]
    public void Znode_that_is_recreated_as_open_in_a_multi_no_longer_passes_on_its_former_ACL()
    {
        TestClient client = _driver.Connect();
        client.Create("/a", acl: Owner);

        client.Multi(new(OpCode.Delete, "/a", Version: -1), Create("/a"), Create("/a/b"), Create("/a/b/c"));

        Assert.Equal(ErrorCode.Ok, client.Exists("/a/b/c").Error);

        static MultiOperation Create(string path) => new(OpCode.Create, path, [], Acl.Open);
    }

    [Fact]
    public void ACL_reaches_a_znode_a_thousand_levels_down()
    {
        TestClient client = _driver.Connect();
        string path = "";
        for (int level = 0; level < 1000; level++)
            path = client.CreateOrFail(path + "/a");
        Protect(client, "/a");

        Assert.Equal((ErrorCode.NoAuth, ErrorCode.NoAuth), (client.GetData(path).Error, client.Delete(path).Error));
        Assert.Equal((ErrorCode.Ok, ErrorCode.Ok), (AsOwner(client).GetData(path).Error, client.Delete(path).Error));
    }

    [Fact]
    public void Delete_events_reveal_neither_protected_siblings_nor_the_ephemerals_of_a_closed_session()
    {
        (TestClient owner, TestClient other) = (AsOwner(_driver.Connect()), _driver.Connect());
        owner.CreateOrFail("/orders");
        owner.CreateOrFail("/orders/lock");
        owner.CreateOrFail("/orders/lock/private", CreateMode.Ephemeral);
        owner.Create("/orders/lock/public", mode: CreateMode.Ephemeral, acl: [new(Permissions.Read, "world", "anyone")]);
        other.CreateOrFail("/orders/lock/other", CreateMode.Ephemeral);
        other.Exists("/zookeeper/coordination/sibling-events");
        other.AddWatch("/", AddWatchMode.PersistentRecursive);
        Protect(owner, "/orders");
        Assert.Equal(["/orders/lock/other"], other.Call(OpCode.GetEphemerals, new GetEphemeralsRequest("/")).Read<GetEphemeralsResponse>().Paths!);

        owner.Delete("/orders/lock/public");
        owner.Call(OpCode.CloseSession, default(EmptyRecord));

        // Events fails if a list of siblings follows the event.
        Assert.Equal([(WatchEventType.NodeDeleted, "/orders/lock/public")], other.Events());
    }

    [Fact]
    public void Forwarded_writes_and_reconfigurations_obey_the_inherited_ACL()
    {
        ScriptedEnsemble ensemble = new(spares: 0, options: static options => options with
        {
            Access = Options.Access with { SuperDigest = DigestIdentity.Create("super", "pw") },
        });
        ScriptedMember follower = ensemble.Followers[0];
        (TestClient admin, TestClient client) = (follower.Connect(), follower.Connect());
        admin.AddDigest("super:pw");
        admin.CreateOrFail("/a");
        Assert.Equal(ErrorCode.Ok, admin.Error(OpCode.SetAcl, new SetAclRequest("/zookeeper/config", Acl.Open, -1)));
        Protect(admin, "/");
        ReconfigRequest removal = new(null, $"{ensemble.Followers[1].Sid}", null, -1);

        Assert.Equal(ErrorCode.NoAuth, client.GetData("/a").Error);
        Assert.Equal(ErrorCode.NoAuth, client.Create("/a/b").Error);
        Assert.Equal(ErrorCode.NoAuth, client.Error(OpCode.Reconfig, removal));
        Assert.Equal(ErrorCode.Ok, AsOwner(client).Create("/a/b").Error);
        Assert.Equal(ErrorCode.Ok, client.Error(OpCode.Reconfig, removal));
    }

    [Theory]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    [InlineData(false, false, false)]
    public async Task Server_reports_inheritance_only_if_it_enforces_it_and_warns_of_ways_around_it(bool inherits, bool skips, bool enforces)
    {
        using TempDirectory directory = new();
        CoordinationServerOptions options = TestServer.Options(directory.Path);
        (options.Security.InheritAcls, options.Security.SkipAccessLists) = (inherits, skips);
        await using TestServer server = await TestServer.StartAsync(options);

        string conf = await FourLetterWord.SendCommandAsync(server.Endpoint.Port, "conf", TestContext.Current.CancellationToken);
        Assert.Equal(enforces, conf.Contains("\ncoordination.inheritAcls=true\n", StringComparison.Ordinal));
        Assert.Equal(enforces ? "1" : "0", (await server.Host.MntrAsync())["zk_inherit_acls"]);
        Assert.Equal(inherits, server.Log.Any(static line => line.Contains("take over another's session", StringComparison.Ordinal)));
    }

    private static TestClient AsOwner(TestClient client)
    {
        client.AddDigest("orders:pw");
        return client;
    }

    private static void Protect(TestClient client, string path) =>
        Assert.Equal(ErrorCode.Ok, client.Error(OpCode.SetAcl, new SetAclRequest(path, Owner, -1)));
}
