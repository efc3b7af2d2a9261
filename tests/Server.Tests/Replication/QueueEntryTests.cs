using System.Text;
using Coordination.Protocol;
using Coordination.Server.Hosting;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Tests.Replication.Ensemble;
using Coordination.Server.Tests.Runtime.Clients;
using Coordination.Testing;

namespace Coordination.Server.Tests.Replication;

public sealed class QueueEntryTests
{
    private readonly ReplicaDriver _driver = new(new ReplicaOptions { Audits = true });
    private readonly TestClient _client;

    public QueueEntryTests() => _client = _driver.Connect();

    [Fact]
    public void An_entry_creates_its_missing_parents_in_one_transaction_and_lists_the_queue()
    {
        _client.CreateOrFail("/locks");

        EntryResponse first = _client.Enter("/locks/a/b");
        MultiTransaction multi = Assert.IsType<MultiTransaction>(_driver.Transactions.Last().Record);
        EntryResponse second = _client.Enter("/locks/a/b");

        Assert.Equal([OpCode.CreateContainer, OpCode.CreateContainer, OpCode.Create], multi.Records.Select(static record => record.Type));
        Assert.Equal(("/locks/a/b/q0000000000", 2, _client.Stat(first.Path)), (first.Path, first.CreatedParents, first.Stat));
        Assert.Equal(["q0000000000"], first.Queue!.Value.Children);
        Assert.Equal((OpCode.Create2, 0), (_driver.Transactions.Last().Record.Type, second.CreatedParents));
        Assert.Equal(["q0000000000", "q0000000001"], second.Queue!.Value.Children);
        Assert.Equal(_client.Stat("/locks/a/b"), second.Queue.Value.Stat);
        Assert.Null(_client.Enter("/locks/a/b", lists: false).Queue);
    }

    [Fact]
    public void Watches_and_the_audit_log_see_each_create()
    {
        TestClient watcher = _driver.Connect();
        watcher.AddWatch("/", AddWatchMode.PersistentRecursive);

        _client.Enter("/locks/a");

        string[] paths = ["/locks", "/locks/a", "/locks/a/q0000000000"];
        Assert.Equal(paths.Select(static path => (WatchEventType.NodeCreated, path)), watcher.Events());
        Assert.Equal(paths, _driver.Audit.Select(static record => record.Path));
        Assert.Equal([CreateMode.Container, CreateMode.Container, CreateMode.EphemeralSequential], _driver.Audit.Select(static record => record.Mode));
    }

    [Fact]
    public void Parents_get_the_contenders_ACL_and_it_applies_to_the_create_and_the_listing()
    {
        Acl[] createOnly = [Acl.Open[0] with { Permissions = Permissions.Create | Permissions.Admin }];

        EntryResponse unlisted = _client.Call(OpCode.Create2, QueueEntries.Request("/a/b", acl: createOnly)).Read<EntryResponse>();

        Assert.Null(unlisted.Queue);
        Assert.Equal(createOnly, _client.Call(OpCode.GetAcl, new GetAclRequest("/a/b")).Read<GetAclResponse>().Acl);
        Assert.Equal(createOnly, _client.Call(OpCode.GetAcl, new GetAclRequest("/a")).Read<GetAclResponse>().Acl);
        Assert.Equal(ErrorCode.NoAuth, _client.Error(OpCode.Create2, QueueEntries.Request("/c", acl: Acl.ReadOnly)));
        Assert.Equal(ErrorCode.NoNode, _client.Error(OpCode.Create2, QueueEntries.Request("/c/d", acl: Acl.ReadOnly)));
        Assert.Equal(ErrorCode.NoNode, _client.Exists("/c").Error);
    }

    [Theory]
    [InlineData("/chroot/a/q", 1, ErrorCode.NoNode)]
    [InlineData("a/q", 5, ErrorCode.NoNode)]
    [InlineData("/a//q", 5, ErrorCode.NoNode)]
    [InlineData("/a\0/q", 5, ErrorCode.NoNode)]
    [InlineData("q", 5, ErrorCode.BadArguments)]
    [InlineData("/1/2/3/4/5/6/7/8/9/10/11/12/13/14/15/16/17/q", QueueEntry.MaxParents + 1, ErrorCode.NoNode)]
    [InlineData("/a/q", -1, ErrorCode.NoNode)]
    public void An_entry_that_fails_creates_nothing(string path, int parents, ErrorCode error)
    {
        EntryRequest request = new(new(path, [], Acl.Open, CreateMode.EphemeralSequential), new(parents, parents, true));

        Assert.Equal(error, _client.Error(OpCode.Create2, request));
        Assert.Equal(["zookeeper"], _client.Children("/"));
    }

    [Fact]
    public void An_entry_sees_the_proposals_in_flight()
    {
        _client.EnterAndLeave("/locks/a");
        _driver.AutoPersist = false;
        _client.Send(OpCode.Delete, new DeleteRequest("/locks/a", -1));
        _client.Send(OpCode.Create2, QueueEntries.Request("/locks/a"));
        _client.Send(OpCode.Create2, QueueEntries.Request("/locks/a"));
        _driver.Persist();

        Assert.Equal(ErrorCode.Ok, _client.Next().Error);
        (EntryResponse first, EntryResponse second) = (_client.Next().Read<EntryResponse>(), _client.Next().Read<EntryResponse>());
        Assert.Equal((1, 1), (first.CreatedParents, first.Queue!.Value.Children!.Count));
        Assert.Equal((0, 2), (second.CreatedParents, second.Queue!.Value.Children!.Count));
    }

    [Fact]
    public void A_long_queue_is_not_listed()
    {
        for (int i = 1; i < QueueEntry.MaxListed; i++)
            _client.Enter("/a", lists: false);

        Assert.NotNull(_client.Enter("/a").Queue);
        Assert.Null(_client.Enter("/a").Queue);
    }

    [Fact]
    public void Listings_stop_while_the_client_has_much_unread_output()
    {
        EntryRequest request = QueueEntries.Request("/a");
        request = request with { Create = request.Create with { Path = "/a/" + new string('q', 1000) } };
        _driver.AutoPersist = false;
        for (int i = 0; i < 100; i++)
            _client.Send(OpCode.Create2, request);
        _driver.Persist();

        Assert.InRange(_client.Link.Output.Length, 1 << 19, (1 << 20) + (100 * 1200));
    }

    [Fact]
    public void Output_that_waits_at_the_socket_counts_as_unread()
    {
        _client.Link.Statistics.Unsent = 1 << 19;
        Assert.NotNull(_client.Enter("/a").Queue);

        _client.Link.Statistics.Unsent = 1 << 20;
        Assert.Null(_client.Enter("/a").Queue);
    }

    [Fact]
    public void Namespace_traffic_is_that_of_separate_requests()
    {
        NamespaceTraffic traffic = _driver.Replica.Statistics.Namespaces = new();

        _client.Enter("/one/a");
        _client.Enter("/one/a", lists: false);
        foreach (string path in (string[])["/two", "/two/a"])
            _client.Call(OpCode.CreateContainer, new CreateRequest(path, [], Acl.Open, CreateMode.Container));
        _client.CreateOrFail("/two/a/q", CreateMode.EphemeralSequential);
        _client.Call(OpCode.GetChildren2, new GetChildren2Request("/two/a", false));
        _client.CreateOrFail("/two/a/q", CreateMode.EphemeralSequential);

        (NamespaceTraffic.Usage entries, NamespaceTraffic.Usage separate) = (traffic.Namespaces["one"], traffic.Namespaces["two"]);
        Assert.Equal((4, separate.Writes.Total), (entries.Writes.Count, entries.Writes.Total));
        Assert.Equal((1, separate.Reads.Total), (entries.Reads.Count, entries.Reads.Total));
    }

    [Fact]
    public void A_slow_entry_is_reported_with_the_path_of_its_contender()
    {
        ReplicaDriver driver = new(new ReplicaOptions { SlowRequestMilliseconds = 100 });
        TestClient client = driver.Connect();
        client.Enter("/locks/fast");
        driver.AutoPersist = false;

        client.Send(OpCode.Create2, QueueEntries.Request("/locks/slow"));
        driver.Advance(100);
        driver.Persist();

        SlowRequest slow = Assert.Single(driver.SlowRequests);
        Assert.Equal((OpCode.Create2, "/locks/slow/q0000000000"), (slow.Operation, slow.Path));
    }

    [Fact]
    public void Created_parents_inherit_the_ACL_above_them()
    {
        Acl[] acl = [new(Permissions.All, "digest", DigestIdentity.Create("orders", "pw")), Acl.Open[0] with { Permissions = Permissions.Create }];
        ReplicaDriver driver = new(new ReplicaOptions { Access = new AccessRules { InheritsAcls = true } });
        (TestClient owner, TestClient stranger) = (driver.Connect(), driver.Connect());
        owner.AddDigest("orders:pw");
        owner.Call(OpCode.Create2, new CreateRequest("/locks", [], acl, CreateMode.Persistent));
        owner.Call(OpCode.Create2, new CreateRequest("/closed", [], [acl[0]], CreateMode.Persistent));

        Assert.NotNull(owner.Enter("/locks/a/b").Queue);
        Assert.Null(stranger.Enter("/locks/c/d").Queue);
        Assert.Equal(ErrorCode.NoAuth, stranger.GetData("/locks/c").Error);

        owner.Enter("/closed/a");
        Assert.Equal(ErrorCode.NoAuth, stranger.Error(OpCode.Create2, QueueEntries.Request("/closed/a")));
        Assert.Equal(ErrorCode.NoNode, stranger.Error(OpCode.Create2, QueueEntries.Request("/closed/a/b")));
    }

    /// <summary>The SDK keeps 256 KiB of entries in flight, and counts each as its path and 64 bytes.</summary>
    [Fact]
    public void The_default_outstanding_limit_admits_a_clients_window_of_entries()
    {
        const int Window = (256 << 10) / 64;
        using TrafficDriver server = new(ComponentOptions.Traffic(new CoordinationServerOptions()));
        ScriptedConnection client = server.Connect();
        using FrameBuffer entries = new();
        for (int i = 0; i < Window; i++)
            RawClient.WriteFrame(entries, i + 1, OpCode.Create2, QueueEntries.Request($"/{i}"));
        server.AutoPersist = false;

        client.Arrive(entries.WrittenSpan);
        server.RunAll();

        Assert.Equal((0, Window), (client.Unconsumed, server.Replica.Statistics.Outstanding));
    }

    [Fact]
    public void A_read_after_many_small_writes_is_not_expected_to_return_all_of_them()
    {
        _driver.AutoPersist = false;
        for (int i = 0; i < 100; i++)
            _client.Send(OpCode.Create2, new CreateRequest($"/{i}", new byte[1000], Acl.Open, CreateMode.Persistent));

        _client.Send(OpCode.GetData, new GetDataRequest("/0", false));

        Assert.InRange(_client.Link.WaitingResponseBytes, 1000, 1100);
    }

    [Fact]
    public void The_handshake_offers_entries_only_to_a_client_that_asks_and_only_if_cleanup_has_no_rate_limit()
    {
        Assert.True(_driver.Accept().OptIn());
        Assert.False(new ReplicaDriver(new ReplicaOptions { ContainerMaxPerMinute = 10_000 }).Accept().OptIn());

        TestClient plain = _driver.Accept();
        plain.SendConnect(new ConnectRequest(0, 0, 10_000, 0, new byte[16], false));
        Assert.Equal(37, plain.NextFrame().Length);
    }

    [Fact]
    public void A_follower_and_an_observer_answer_an_entry_from_the_leaders_multi()
    {
        var ensemble = new ScriptedEnsemble(observers: 1, observerMasters: true);
        foreach (ScriptedMember member in ensemble.Members)
        {
            TestClient client = member.Accept();
            Assert.True(client.OptIn());

            EntryResponse entry = client.Enter($"/{member.Sid}/a");

            Assert.Equal((2, client.SessionId), (entry.CreatedParents, entry.Stat.EphemeralOwner));
            Assert.Equal(["q0000000000"], entry.Queue!.Value.Children);
        }
    }

    [Fact]
    public void Under_a_leader_without_the_extension_a_late_entry_keeps_its_place_in_the_queue()
    {
        var ensemble = new ScriptedEnsemble(protocolVersion: LearnerInfo.ApacheVersion);
        TestClient client = ensemble.Followers[0].Accept();
        Assert.False(client.OptIn());

        client.Send(OpCode.Create2, QueueEntries.Request("/a/b"));
        client.Send(OpCode.CreateContainer, new CreateRequest("/a/b", [], Acl.Open, CreateMode.Container));
        client.Send(OpCode.Create2, new CreateRequest("/a/b/later", [], Acl.Open, CreateMode.EphemeralSequential));

        Assert.Equal("/a/b/q0000000000", client.Next().Read<EntryResponse>().Path);
        Assert.Equal(ErrorCode.NodeExists, client.Next().Error);
        Assert.Equal("/a/b/later0000000001", client.Next().Read<Create2Response>().Path);
        Assert.Equal(3, client.Enter("/a/b").Queue!.Value.Children!.Count);
    }

    [Fact]
    public void Under_a_leader_without_the_extension_a_bad_entry_fails_alone()
    {
        var ensemble = new ScriptedEnsemble(protocolVersion: LearnerInfo.ApacheVersion);
        TestClient client = ensemble.Followers[0].Accept();
        Assert.False(client.OptIn());
        EntryRequest entry = QueueEntries.Request("/chroot/a");

        Assert.Equal(ErrorCode.MarshallingError, client.Error(OpCode.Create2, new QueueEntry(1000, 1, Lists: true)));
        Assert.Equal(ErrorCode.NoNode, client.Error(OpCode.Create2, entry with { Entry = entry.Entry with { Parents = 1 } }));
        Assert.Equal(ErrorCode.NoNode, client.Error(OpCode.Create2, QueueEntries.Request("/" + new string('a', 5000))));
        Assert.Equal(["zookeeper"], client.Children("/"));
        Assert.Equal("/b", client.CreateOrFail("/b"));
    }

    internal static void SetQuota(TestClient client, string path, int count)
    {
        client.CreateOrFail(path);
        client.CreateOrFail("/zookeeper/quota" + path);
        client.CreateOrFail(QuotaTable.LimitsOf(path), data: Encoding.ASCII.GetBytes($"count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit={count}"));
        client.CreateOrFail(QuotaTable.UsageOf(path), data: "count=0,bytes=0"u8.ToArray());
    }
}
