using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Testing;

namespace Coordination.Server.Tests.Operations;

/// <summary>Compares the server with a dictionary of ACLs, while a random number of writes is uncommitted.</summary>
public sealed class InheritedAclModelTests
{
    private const string Super = "CN=super";

    private static readonly string[] Users = ["CN=orders", "CN=billing", Super];

    private static readonly string[] Paths = ["/", "/a", "/b", "/a/a", "/a/b", "/b/a", "/a/a/a", "/a/a/a/a"];

    private readonly Random _random = new(TestSeed.Value);
    private readonly List<(string User, WatchEventType Type, string Path)> _events = [];
    private Dictionary<string, Acl[]> _model = new() { ["/"] = [.. Acl.Open] };
    private bool _inherits;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Writes_reads_and_watch_events_match_the_model(bool inherits)
    {
        _inherits = inherits;
        ReplicaDriver driver = new(new ReplicaOptions { Access = new AccessRules { InheritsAcls = inherits, HasX509 = true, SuperSubject = Super } });
        Dictionary<string, TestClient> clients = Users.ToDictionary(static user => user, user => driver.Connect(certificateSubject: user));
        Dictionary<string, TestClient> watchers = Users.ToDictionary(static user => user, user => Watch(driver.Connect(certificateSubject: user)));
        driver.AutoPersist = false;
        for (int round = 0; round < 500; round++)
        {
            List<Action> checks = [];
            for (int writes = _random.Next(1, 30); writes > 0; writes--)
            {
                string user = Pick(Users);
                checks.Add(_random.Next(5) == 0 ? SendSetAcl(clients[user], user) : SendMulti(clients[user], user));
                if (_random.Next(3) == 0)
                    driver.Persist(driver.Replica.LastProcessed.Next);
            }

            driver.Persist();
            checks.ForEach(static check => check());
            foreach (string user in Users)
            {
                Assert.Equal(_events.Where(e => e.User == user).Select(static e => (e.Type, e.Path)), watchers[user].Events());
                CheckReads(clients[user], user, Pick(Paths));
            }

            _events.Clear();
        }
    }

    private static TestClient Watch(TestClient client)
    {
        client.AddWatch("/", AddWatchMode.PersistentRecursive);
        Array.ForEach(Paths, path => client.AddWatch(path, AddWatchMode.Persistent));
        return client;
    }

    private static string ParentOf(string path) => path[..Math.Max(1, path.LastIndexOf('/'))];

    private T Pick<T>(T[] values) => values[_random.Next(values.Length)];

    private Acl[] RandomAcl() => _random.Next(8) switch
    {
        0 => [new(Permissions.All, "x509", Pick(Users))],
        1 => [new((Permissions)_random.Next(32), "x509", Pick(Users)), new((Permissions)_random.Next(32), "world", "anyone")],
        2 => [.. Acl.Open, new(Permissions.Read, "x509", Super)],
        3 => [.. Acl.Open, .. Acl.Open],
        _ => [.. Acl.Open],
    };

    private ErrorCode Access(string user, string path, Permissions wanted)
    {
        if (!_model.TryGetValue(path, out Acl[]? acl))
            return ErrorCode.NoNode;
        if (_inherits && path != "/" && acl.Distinct().SequenceEqual(Acl.Open))
            return Access(user, ParentOf(path), wanted);

        bool isGranted = acl.Any(entry => (entry.Permissions & wanted) != Permissions.None && (entry.Id == user || entry.Id == "anyone"));
        return isGranted || user == Super ? ErrorCode.Ok : ErrorCode.NoAuth;
    }

    private Action SendSetAcl(TestClient client, string user)
    {
        (string path, Acl[] acl) = (Pick(Paths), RandomAcl());
        ErrorCode expected = Access(user, path, Permissions.Admin);
        if (expected == ErrorCode.Ok)
            _model[path] = acl;
        client.Send(OpCode.SetAcl, new SetAclRequest(path, acl, -1));
        return () => Assert.Equal(expected, client.Next().Error);
    }

    private Action SendMulti(TestClient client, string user)
    {
        Dictionary<string, Acl[]> before = new(_model);
        int eventsBefore = _events.Count;
        List<MultiOperation> operations = [];
        List<ErrorCode> expected = [];
        do
        {
            OpCode type = Pick([OpCode.Create, OpCode.Create, OpCode.Delete, OpCode.Delete, OpCode.SetData, OpCode.Check]);
            operations.Add(new MultiOperation(type, Pick(Paths[1..]), [], RandomAcl(), Version: -1));
            expected.Add(Validate(user, operations[^1]));
            if (expected[^1] != ErrorCode.Ok)
            {
                _model = before;
                _events.RemoveRange(eventsBefore, _events.Count - eventsBefore);
                break;
            }

            Apply(operations[^1]);
        }
        while (_random.Next(3) == 0);

        client.Send(OpCode.Multi, new MultiRequest(operations));
        return () => Assert.Equal(expected, client.Next().Read<MultiResponse>().Results.Select(static result => result.Error));
    }

    private ErrorCode Validate(string user, MultiOperation operation)
    {
        string path = operation.Path;
        ErrorCode access = operation.Type switch
        {
            OpCode.Create => Access(user, ParentOf(path), Permissions.Create),
            OpCode.Delete => Access(user, ParentOf(path), Permissions.Delete),
            OpCode.SetData => Access(user, path, Permissions.Write),
            _ => Access(user, path, Permissions.Read),
        };
        return (access, operation.Type) switch
        {
            (ErrorCode.Ok, OpCode.Create) when _model.ContainsKey(path) => ErrorCode.NodeExists,
            (ErrorCode.Ok, OpCode.Delete) when !_model.ContainsKey(path) => ErrorCode.NoNode,
            (ErrorCode.Ok, OpCode.Delete) when _model.Keys.Any(other => ParentOf(other) == path) => ErrorCode.NotEmpty,
            _ => access,
        };
    }

    private void Apply(MultiOperation operation)
    {
        string path = operation.Path;
        switch (operation.Type)
        {
            case OpCode.Create:
                _model[path] = [.. operation.Acl!];
                Notify(WatchEventType.NodeCreated, path);
                Notify(WatchEventType.NodeChildrenChanged, ParentOf(path));
                break;
            case OpCode.Delete:
                Notify(WatchEventType.NodeDeleted, path);
                Notify(WatchEventType.NodeChildrenChanged, ParentOf(path));
                _model.Remove(path);
                break;
            case OpCode.SetData:
                Notify(WatchEventType.NodeDataChanged, path);
                break;
        }
    }

    private void Notify(WatchEventType type, string path) =>
        _events.AddRange(Users.Where(user => Access(user, path, Permissions.Read) == ErrorCode.Ok).Select(user => (user, type, path)));

    private void CheckReads(TestClient client, string user, string path)
    {
        ErrorCode expected = Access(user, path, Permissions.Read);
        Assert.Equal(expected, client.GetData(path).Error);
        Assert.Equal(expected, client.Exists(path).Error);
        Assert.Equal(expected, client.GetChildren(path).Error);
        Assert.Equal(expected, client.Error(OpCode.GetAllChildrenNumber, new GetAllChildrenNumberRequest(path)));
        Reply reads = client.Call(OpCode.MultiRead, new MultiRequest([new(OpCode.GetData, path), new(OpCode.GetChildren, path)]));
        Assert.Equal([expected, expected], reads.Read<MultiResponse>().Results.Select(static result => result.Error));

        Reply acl = client.Call(OpCode.GetAcl, new GetAclRequest(path));
        Assert.Equal(Access(user, path, Permissions.Read | Permissions.Admin), acl.Error);
        if (acl.Error == ErrorCode.Ok)
            Assert.Equal(_model[path].Distinct(), acl.Read<GetAclResponse>().Acl!);
        if (expected == ErrorCode.NoNode)
            return;

        Assert.Equal(ErrorCode.Ok, client.AddWatch(path, AddWatchMode.PersistentRecursive).Error);
        client.Call(OpCode.RemoveWatches, new RemoveWatchesRequest(path, WatcherType.Any));
        client.Send(OpCode.SetWatches, new SetWatches(-1, [path], [path], [path]));
        int events = 0;
        while (client.Next().IsEvent)
            events++;
        Assert.Equal(expected == ErrorCode.Ok ? 3 : 0, events);
    }
}
