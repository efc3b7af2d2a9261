using Coordination.Protocol;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Clients;

/// <content>Generates requests.</content>
internal sealed partial class SimulatedClient
{
    private readonly List<string> _made = [];
    private int _decisions;

    private void Ask()
    {
        if (_isReadOnly)
        {
            AskWithoutLeader();
            return;
        }

        if (_sent.Count >= _world.Plan.Workload.Depth || _isStopping || !_isReady)
        {
            Ping();
            return;
        }

        AskForWanted();

        // Pipeline a random number of requests.
        int count = _world.Plan.Workload.Depth > 1 ? 1 + _chance.Below(_world.Plan.Workload.Depth) : 1;
        for (; count > 0 && _wire is not null && _isConnected && _sent.Count < _world.Plan.Workload.Depth; count--)
            Decide(Draw());
    }

    private void Decide(Deed deed)
    {
        // Fork the random source, so that the draws for one request do not affect the next.
        Chance all = _chance;
        _chance = all.Fork();
        if (_world.Decisions.Allow(new Decision(Number, ++_decisions, Deeds.Names[(int)deed])))
            Do(deed);
        _chance = all;
    }

    private void Ping()
    {
        if (_world.Now - _lastSent < _timeout * 1000L / 3)
            return;
        Send(new RequestHeader(WellKnownXid.Ping, OpCode.Ping), default(EmptyRecord));
    }

    private Deed Draw()
    {
        int[] weights = Weights ?? _world.Plan.Workload.Weights;
        int sum = 0;
        foreach (int weight in weights)
            sum += weight;
        int at = _chance.Below(sum);
        for (int i = 0; i < weights.Length; i++)
        {
            at -= weights[i];
            if (at < 0)
                return (Deed)i;
        }

        return Deed.Create;
    }

    private void Do(Deed deed)
    {
        switch (deed)
        {
            case Deed.Create:
                Write(New(_chance.Happens(500) ? OpCode.Create : OpCode.Create2, CreateMode.Persistent));
                break;
            case Deed.CreateSequential:
                Write(New(OpCode.Create2, _chance.Happens(300) ? CreateMode.EphemeralSequential : CreateMode.PersistentSequential));
                break;
            case Deed.CreateEphemeral:
                Write(New(OpCode.Create, CreateMode.Ephemeral));
                break;
            case Deed.CreateContainer:
                Write(New(OpCode.CreateContainer, CreateMode.Container));
                break;
            case Deed.CreateTtl:
                Write(New(OpCode.CreateTtl, CreateMode.PersistentWithTtl, _chance.Between(1, _world.Plan.Tick * 10)));
                break;
            case Deed.SetData:
                Write(NewRequest(OpCode.SetData, Path(), Value(), version: Version()));
                break;
            case Deed.Delete:
                Write(NewRequest(OpCode.Delete, PathOfOld(), version: Version()));
                break;
            case Deed.SetAcl:
                Write(NewRequest(OpCode.SetAcl, Path(), version: Version(), hides: _world.Plan.HidesZnodes && _chance.Happens(500)));
                break;
            case Deed.Multi:
                Write(NewRequest(OpCode.Multi, "/", parts: Parts()));
                break;
            case Deed.Exists or Deed.GetData or Deed.GetChildren:
                Read(deed);
                break;
            case Deed.GetAcl:
                Send(NewRequest(OpCode.GetAcl, Path()));
                break;
            case Deed.MultiRead:
                Send(NewRequest(OpCode.MultiRead, "/", parts: Reads()));
                break;
            case Deed.RemoveWatches:
                RemoveWatches();
                break;
            case Deed.ChangeMembers:
                ChangeMembers();
                break;
            case Deed.ReadMembers:
                Send(NewRequest(OpCode.GetData, MembersPath));
                break;
            case Deed.Sync:
                Sync();
                break;
            case Deed.WatchPersistently or Deed.WatchRecursively:
                AddWatch(deed == Deed.WatchRecursively ? AddWatchMode.PersistentRecursive : AddWatchMode.Persistent);
                break;
            case Deed.CloseSession:
                Write(NewRequest(OpCode.CloseSession, "/"));
                break;
            case Deed.Move:
                _world.Probes.Hit("client-moves");
                _server = 0;
                Disconnect(tells: _chance.Happens(500));
                break;
            case Deed.ChangeQuota:
                ChangeQuota();
                break;
        }
    }

    private void Write(Request request)
    {
        _world.Model.Register(request);
        Send(request);
    }

    private void Read(Deed deed)
    {
        OpCode code = deed switch { Deed.Exists => OpCode.Exists, Deed.GetData => OpCode.GetData, _ => OpCode.GetChildren2 };
        Send(NewRequest(code, Path(), watch: _chance.Happens(300) && _watches.Count < MaxWatches));
    }

    /// <summary>Sends a <c>sync</c>, and a read after it if the pipeline has room.</summary>
    public void Sync()
    {
        Send(NewRequest(OpCode.Sync, "/"));
        if (_wire is not null && _sent.Count < _world.Plan.Workload.Depth)
            Read(_chance.Of(Deed.Exists, Deed.GetData, Deed.GetChildren));
    }

    private void AddWatch(AddWatchMode mode)
    {
        if (_watches.Count < MaxWatches)
            Send(NewRequest(OpCode.AddWatch, Path(), version: (int)mode));
    }

    private Request New(OpCode code, CreateMode mode, long ttl = 0) => NewRequest(code, Path(), Value(), mode, ttl: ttl);

    private Request NewRequest(
        OpCode code, string path, byte[]? data = null, CreateMode mode = default, int version = -1, long ttl = 0, bool watch = false,
        MultiOperation[]? parts = null, bool hides = false, MemberChange? change = null) => new()
        {
            Session = Session,
            Xid = ++_lastXid,
            Code = code,
            Path = path,
            Data = data,
            Mode = mode,
            Version = version,
            TimeToLive = ttl,
            Watch = watch,
            Parts = parts,
            Hides = hides,
            Change = change,
            SentAt = _world.Now,
            After = _world.Model.LastTold,
        };

    private MultiOperation[] Parts()
    {
        var parts = new MultiOperation[_chance.Between(1, 4)];
        for (int i = 0; i < parts.Length; i++)
        {
            parts[i] = _chance.Below(6) switch
            {
                0 => new MultiOperation(OpCode.Create, Path(), Value(), Acl.Open, CreateMode.Persistent),
                1 => new MultiOperation(OpCode.Create2, Path(), Value(), Acl.Open, CreateMode.EphemeralSequential),
                2 => new MultiOperation(OpCode.Check, Path(), Version: Version()),
                3 => new MultiOperation(OpCode.Delete, PathOfOld(), Version: Version()),
                _ => new MultiOperation(OpCode.SetData, Path(), Value(), Version: Version()),
            };
        }

        return parts;
    }

    private MultiOperation[] Reads()
    {
        var parts = new MultiOperation[_chance.Between(1, 4)];
        for (int i = 0; i < parts.Length; i++)
            parts[i] = new MultiOperation(_chance.Of(OpCode.GetData, OpCode.GetChildren), Path());
        return parts;
    }

    private string Path()
    {
        int names = _world.Plan.Workload.Names;
        string path = $"/{(char)('a' + _chance.Below(names))}";
        while (_chance.Happens(400))
            path += $"/{(char)('a' + _chance.Below(names))}";
        return path;
    }

    private string PathOfOld()
    {
        if (_made.Count == 0 || _chance.Happens(500))
            return Path();
        int at = _chance.Below(_made.Count);
        string path = _made[at];
        _made.RemoveAt(at);
        return path;
    }

    private byte[] Value()
    {
        byte[] value = new byte[_chance.Happens(_world.Plan.Workload.LargeValues) ? _chance.Below(3000) : 8 + _chance.Below(24)];
        for (int i = 0; i < value.Length; i += 8)
            BitConverter.TryWriteBytes(value.AsSpan(i), _chance.Next());
        return value;
    }

    private int Version() => _chance.Happens(700) ? -1 : _chance.Below(4);

    private void Send(Request request)
    {
        _sent.Enqueue(request);
        _hasAskedToClose |= request.Code == OpCode.CloseSession;
        RequestHeader header = new(request.Xid, request.Code);
        switch (request.Code)
        {
            case OpCode.Create or OpCode.Create2 or OpCode.CreateContainer:
                Send(header, new CreateRequest(request.Path, request.Data, Acl.Open, request.Mode));
                break;
            case OpCode.CreateTtl:
                Send(header, new CreateTtlRequest(request.Path, request.Data, Acl.Open, request.Mode, request.TimeToLive));
                break;
            case OpCode.SetData:
                Send(header, new SetDataRequest(request.Path, request.Data, request.Version));
                break;
            case OpCode.Delete:
                Send(header, new DeleteRequest(request.Path, request.Version));
                break;
            case OpCode.SetAcl:
                Send(header, new SetAclRequest(request.Path, ModelNode.AccessListOf(request.Hides), request.Version));
                break;
            case OpCode.Multi or OpCode.MultiRead:
                Send(header, new MultiRequest(request.Parts!));
                break;
            case OpCode.GetAcl:
                Send(header, new GetAclRequest(request.Path));
                break;
            case OpCode.RemoveWatches:
                Send(header, new RemoveWatchesRequest(request.Path, (WatcherType)request.Version));
                break;
            case OpCode.Reconfig:
                Send(header, ToRequest(request.Change!));
                break;
            case OpCode.Exists:
                Send(header, new ExistsRequest(request.Path, request.Watch));
                break;
            case OpCode.GetData:
                Send(header, new GetDataRequest(request.Path, request.Watch));
                break;
            case OpCode.GetChildren2:
                Send(header, new GetChildren2Request(request.Path, request.Watch));
                break;
            case OpCode.AddWatch:
                Send(header, new AddWatchRequest(request.Path, (AddWatchMode)request.Version));
                break;
            case OpCode.Sync:
                Send(header, new SyncRequest(request.Path));
                break;
            default:
                Send(header, default(EmptyRecord));
                break;
        }
    }

    private void Send<T>(RequestHeader header, T record)
        where T : IJuteRecord<T>
    {
        using FrameBuffer frame = new();
        var writer = new JuteWriter(frame);
        header.Write(ref writer);
        record.Write(ref writer);
        writer.Flush();
        Send(frame.WrittenSpan.ToArray());
    }
}
