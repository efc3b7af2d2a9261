using Coordination.Protocol;

namespace Coordination.Server.Tests.Watches;

public sealed class WatchMatrixTests
{
    private const string P = "/w/p";

    private readonly ReplicaDriver _driver = new();
    private readonly TestClient _client;
    private readonly TestClient _other;

    public WatchMatrixTests()
    {
        _client = _driver.Connect();
        _other = _driver.Connect();
        _other.CreateOrFail("/w");
    }

    // Columns: watch modes, changes, expected events. Each event is C (created), D (deleted), M (modified) or K (children) plus a path.
    public static TheoryData<string, string, string> Matrix => new()
    {
        { "exists", "create", "C/w/p" },
        { "exists", "create delete", "C/w/p" },
        { "data", "set", "M/w/p" },
        { "data", "set set", "M/w/p" },
        { "data", "delete", "D/w/p" },
        { "data", "child", "" },
        { "data", "acl", "" },
        { "children", "child", "K/w/p" },
        { "children", "child unchild", "K/w/p" },
        { "children", "set", "" },
        { "children", "delete", "D/w/p" },
        { "children", "acl", "" },
        { "data children", "delete", "D/w/p" },
        { "data children", "set child", "M/w/p K/w/p" },
        { "persistent", "set set child unchild delete create", "M/w/p M/w/p K/w/p K/w/p D/w/p C/w/p" },
        { "persistent", "grandchild", "K/w/p" },
        { "recursive", "set set child unchild delete create", "M/w/p M/w/p C/w/p/c D/w/p/c D/w/p C/w/p" },
        { "recursive", "grandchild", "C/w/p/c C/w/p/c/g" },
        { "above", "set child delete", "M/w/p C/w/p/c D/w/p/c D/w/p" },
        { "root", "set child", "M/w/p C/w/p/c" },
        { "persistent recursive", "set child", "M/w/p C/w/p/c K/w/p" },
        { "data persistent recursive", "set set", "M/w/p M/w/p" },
        { "recursive above root", "set delete", "M/w/p D/w/p" },
    };

    [Theory]
    [MemberData(nameof(Matrix))]
    public void Each_watch_mode_receives_the_same_events_as_in_Apache(string modes, string changes, string expected)
    {
        if (!modes.StartsWith("exists", StringComparison.Ordinal))
            _other.CreateOrFail(P);
        foreach (string mode in modes.Split(' '))
            Register(mode);
        foreach (string change in changes.Split(' '))
            Change(change);
        Assert.Equal(expected, string.Join(' ', _client.Events().Select(Text)));
    }

    [Fact]
    public void Watch_registered_twice_fires_once()
    {
        _other.CreateOrFail(P);
        for (int i = 0; i < 2; i++)
        {
            Register("data");
            Register("persistent");
            Register("recursive");
        }

        Assert.Equal(2, _driver.Replica.Statistics.WatchCount);
        Change("set");
        Assert.Single(_client.Events());
    }

    [Fact]
    public void Event_carries_the_zxid_of_its_transaction()
    {
        _other.CreateOrFail(P);
        Register("data");
        long zxid = _other.SetData(P, [1]).Zxid;
        Assert.Equal(new ReplyHeader(WellKnownXid.Notification, zxid, ErrorCode.Ok), _client.Next().Header);
    }

    [Fact]
    public void Event_for_a_clients_own_write_precedes_the_reply()
    {
        _client.CreateOrFail("/mine");
        _client.GetData("/mine", watch: true);
        _client.Send(OpCode.SetData, new SetDataRequest("/mine", [1], -1));
        Assert.Equal((WatchEventType.NodeDataChanged, "/mine"), _client.NextEvent());
        Assert.False(_client.Next().IsEvent);
    }

    [Fact]
    public void Watch_event_arrives_before_any_read_that_shows_the_change()
    {
        _other.CreateOrFail(P);
        Register("data");
        _driver.AutoPersist = false;
        _other.Send(OpCode.SetData, new SetDataRequest(P, [7], -1));
        Assert.Equal(0, _client.GetData(P).Read<GetDataResponse>().Stat.Version);
        _driver.Persist();
        Assert.Equal((WatchEventType.NodeDataChanged, P), _client.NextEvent());
        Assert.Equal(1, _client.GetData(P).Read<GetDataResponse>().Stat.Version);
    }

    [Fact]
    public void Failed_read_sets_no_watch()
    {
        _client.GetData("/none", watch: true);
        _client.GetChildren("/none", watch: true);
        _client.Exists("/none\0", watch: true);
        Assert.Equal(0, _driver.Replica.Statistics.WatchCount);
    }

    [Fact]
    public void Watches_are_removed_when_their_connection_closes()
    {
        _other.CreateOrFail(P);
        Register("data");
        Register("persistent");
        Register("recursive");
        Assert.Equal(2, _driver.Replica.Statistics.WatchCount);
        _client.Disconnect();
        Assert.Equal(0, _driver.Replica.Statistics.WatchCount);
        Change("set");
        Assert.Equal(0, _client.Waiting);
    }

    [Fact]
    public void Watcher_without_read_permission_gets_no_event_and_loses_its_one_shot_watch()
    {
        _other.CreateOrFail(P);
        Register("data");
        Register("recursive");
        _other.Call(OpCode.SetAcl, new SetAclRequest(P, [new(Permissions.Write | Permissions.Admin | Permissions.Delete, "world", "anyone")], -1));
        Change("set");
        Assert.Empty(_client.Events());
        _other.Call(OpCode.SetAcl, new SetAclRequest(P, Acl.Open, -1));
        Assert.Equal(1, _driver.Replica.Statistics.WatchCount);
        Change("set");
        Assert.Single(_client.Events());
    }

    [Fact]
    public void Children_event_uses_the_parents_ACL_and_delete_event_uses_the_deleted_znodes_ACL()
    {
        _other.CreateOrFail(P);
        _other.Create(P + "/secret", acl: [new(Permissions.None, "world", "anyone")]).Read<CreateResponse>();
        Register("persistent");
        _client.AddWatch(P + "/secret", AddWatchMode.Persistent);
        _other.Delete(P + "/secret").Read<EmptyRecord>();
        Assert.Equal([(WatchEventType.NodeChildrenChanged, P)], _client.Events());
    }

    [Fact]
    public void Every_watcher_of_a_path_is_notified_once()
    {
        _other.CreateOrFail(P);
        TestClient[] watchers = [.. Enumerable.Range(0, 50).Select(_ => _driver.Connect())];
        foreach (TestClient one in watchers)
        {
            one.GetData(P, watch: true);
            one.AddWatch("/", AddWatchMode.PersistentRecursive);
        }

        Change("set");
        Assert.All(watchers, one => Assert.Single(one.Events()));
        Change("set");
        Assert.All(watchers, one => Assert.Single(one.Events()));
    }

    private static string Text((WatchEventType Type, string Path) one) => one.Type switch
    {
        WatchEventType.NodeCreated => "C" + one.Path,
        WatchEventType.NodeDeleted => "D" + one.Path,
        WatchEventType.NodeDataChanged => "M" + one.Path,
        _ => "K" + one.Path,
    };

    private void Register(string mode)
    {
        Reply reply = mode switch
        {
            "exists" => _client.Exists(P, watch: true),
            "data" => _client.GetData(P, watch: true),
            "children" => _client.GetChildren(P, watch: true),
            "persistent" => _client.AddWatch(P, AddWatchMode.Persistent),
            "recursive" => _client.AddWatch(P, AddWatchMode.PersistentRecursive),
            "above" => _client.AddWatch("/w", AddWatchMode.PersistentRecursive),
            _ => _client.AddWatch("/", AddWatchMode.PersistentRecursive),
        };
        Assert.Contains(reply.Error, new[] { ErrorCode.Ok, ErrorCode.NoNode });
    }

    private void Change(string change)
    {
        switch (change)
        {
            case "create":
                _other.CreateOrFail(P);
                break;
            case "set":
                _other.SetData(P, [1]).Read<SetDataResponse>();
                break;
            case "acl":
                _other.Call(OpCode.SetAcl, new SetAclRequest(P, Acl.Open, -1)).Read<SetAclResponse>();
                break;
            case "child":
                _other.CreateOrFail(P + "/c");
                break;
            case "grandchild":
                _other.CreateOrFail(P + "/c");
                _other.CreateOrFail(P + "/c/g");
                break;
            case "unchild":
                _other.Delete(P + "/c").Read<EmptyRecord>();
                break;
            default:
                if (_other.Exists(P + "/c").Error == ErrorCode.Ok)
                    _other.Delete(P + "/c");
                _other.Delete(P).Read<EmptyRecord>();
                break;
        }
    }
}
