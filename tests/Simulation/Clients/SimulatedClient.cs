using System.Text;
using Coordination.Protocol;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Clients;

/// <summary>
/// A client that opens one session after another. It connects to any server, sends random requests, reconnects after a connection loss, and
/// checks every response against the model.
/// </summary>
internal sealed class SimulatedClient
{
    private const int MaxWatches = 8;
    private const string MembersPath = "/zookeeper/config";

    private readonly SimulatedCluster _cluster;
    private RandomSource _random;
    private readonly Queue<Request> _sent = new();
    private ClientWire? _wire;
    private bool _isConnected;
    private byte[] _password = new byte[16];
    private long _seen;
    private int _lastXid;
    private int _timeout;
    private long _lastReceivedAt;
    private long _lastSent;
    private long _mustSee;
    private long _server;
    private int _acts;
    private bool _isStopping;
    private bool _hasAskedToClose;
    private bool _isReadOnly;
    private bool _isOfferedEntries;

    // The znode of the last queue entry, until the client deletes it.
    private string? _entered;

    // Whether the current connection simulates an impostor that sends this client's session id with a wrong password.
    private bool _usesWrongPassword;

    // The last connection on which a reconnect handshake got no response.
    private ClientWire? _unanswered;

    // Whether the session may have moved to another server, or may still do so, because a reconnect handshake that got no response can
    // still reach its server.
    private bool _mayBeElsewhere;

    /// <summary>The replica on which this session was last a local session; null if it never was one.</summary>
    private object? _localTo;

    private readonly ClientWatches _watches;
    private int _decisions;

    public SimulatedClient(SimulatedCluster cluster, int number, RandomSource random)
    {
        _cluster = cluster;
        Number = number;
        _watches = new ClientWatches(cluster, number, Self);
        _random = random;
        if (random.NextBool(cluster.Plan.Workload.Readers))
            Weights = WorkloadRates.Only(OperationKind.Exists, OperationKind.GetData, OperationKind.GetChildren, OperationKind.Sync, OperationKind.WatchPersistently);
    }

    public int Number { get; }

    /// <summary>The relative frequency of each <see cref="OperationKind"/>; null to use the weights of the run's plan.</summary>
    public int[]? Weights { get; set; }

    /// <summary>The only server that the client connects to; 0 for any.</summary>
    public long Home { get; set; }

    /// <summary>The timeout of new sessions in milliseconds; null for a random one.</summary>
    public int? SessionTimeout { get; set; }

    /// <summary>Whether the client tries the servers in order, as real clients do, instead of at random.</summary>
    public bool RotatesServers { get; set; }

    /// <summary>The session id; 0 for none.</summary>
    public long Session { get; private set; }

    /// <summary>The number of responses since <see cref="ExpectProgress"/>.</summary>
    public int Progress { get; private set; }

    /// <summary>The time until which the client does not read from its connection.</summary>
    public long ReadsFrom { get; set; }

    /// <summary>Whether the client's process is suspended: it sends no requests and no pings, and does not time out.</summary>
    public bool IsSuspended { get; set; }

    public bool IsQuiet => _sent.Count == 0;

    private long Self => 100 + Number;

    public void Start() => ActLater(_random.Exponential(_cluster.Plan.ThinkTime) + 1);

    public void ExpectProgress() => Progress = 0;

    public void Stop() => _isStopping = true;

    /// <summary>Whether the client has a session on the server and may send requests.</summary>
    public bool IsServedBy(SimulatedServer server) => _isConnected && _watches.AreSet && !_isReadOnly && _wire!.Server == server;

    /// <summary>Sets <see cref="Home"/> and disconnects from any other server.</summary>
    public void MoveTo(long sid)
    {
        Home = sid;
        if (_server == sid)
            return;
        _server = 0;
        if (_wire is not null)
            Disconnect(notifiesServer: true);
    }

    /// <summary>Handles the client's timer: connects, times out or sends requests.</summary>
    public void Act(long number)
    {
        if (number != _acts)
            return;

        long pause = _random.Exponential(_cluster.Plan.ThinkTime) + 1;
        if (IsSuspended)
            pause = long.MaxValue;
        else if (_wire is null)
            pause += Connect() ? 0 : _cluster.Plan.Tick * 100L;
        else if (_cluster.Now - _lastReceivedAt > ReadTimeout)
            AbandonConnection();
        else if (_isConnected)
            Ask();
        ActLater(Math.Min(pause, _cluster.Plan.Tick * 500L));
    }

    /// <summary>Breaks the connection. The server may not notice for a long time.</summary>
    public void LoseConnection()
    {
        if (_wire is not { } wire)
            return;

        if (_random.NextBool(500))
        {
            // The connection becomes half-open, so neither end notices the loss.
            wire.IsDead = true;
            _cluster.Probes.Hit("client-connection-half-open");
            return;
        }

        Disconnect(notifiesServer: _random.NextBool(700));
    }

    public void OnServerStopped(SimulatedServer server)
    {
        if (_wire is not { } wire || wire.Server != server)
            return;

        wire.IsClosedAtServer = true;
        if (_random.NextBool(800))
            SendEndToSelf(wire);
        else
            wire.IsDead = true;
    }

    /// <summary>
    /// Delivers to the server the frames that were sent on a half-open connection, even if the client has since reconnected. The server's
    /// responses are lost.
    /// </summary>
    public void SendLate(ClientWire wire)
    {
        while (wire.Late.TryDequeue(out byte[]? frame))
        {
            _cluster.Probes.Hit("client-heard-late");
            Enqueue(wire, frame);
        }
    }

    /// <summary>Handles the arrival of bytes, or of the end of the stream, from the server.</summary>
    public void Arrived(ClientWire wire)
    {
        if (ReadsFrom > _cluster.Now)
        {
            _cluster.Events.Add(ReadsFrom, new SimulatedEvent(EventKind.ClientArrival, null, wire));
            return;
        }

        if (!wire.ToClient.TryDequeue(out byte[]? bytes) || wire.IsClosedAtClient)
            return;

        if (bytes is null)
        {
            Disconnect(notifiesServer: false);
            return;
        }

        _lastReceivedAt = _cluster.Now;
        bytes.CopyTo(wire.Received.GetSpan(bytes.Length));
        wire.Received.Advance(bytes.Length);
        ReadOnlySpan<byte> rest = wire.Received.WrittenSpan;
        while (rest.Length >= sizeof(int) && !wire.IsClosedAtClient)
        {
            int length = System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(rest);
            if (rest.Length - sizeof(int) < length)
                break;
            Receive(rest.Slice(sizeof(int), length));
            rest = rest[(sizeof(int) + length)..];
        }

        byte[] kept = rest.ToArray();
        wire.Received.Clear();
        kept.CopyTo(wire.Received.GetSpan(Math.Max(1, kept.Length)));
        wire.Received.Advance(kept.Length);
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"client {Number} of server {_server}, session 0x{Session:x}, {(_wire is null ? "no connection" : _isConnected ? "connected" : "connecting")}, "
        + $"{_sent.Count} sent, {Progress} answered{(_watches.AreSet ? "" : ", watches not set")}";

    private long ReadTimeout => (_isConnected ? _timeout : _cluster.Plan.Tick * 10) * 1000L * 2 / 3;

    private bool Connect()
    {
        // By default, retry the same server half of the time.
        if (RotatesServers && Home == 0)
            _server = 1 + (_server % _cluster.Servers.Length);
        else if (_server == 0 || _random.NextBool(500))
            _server = Home != 0 ? Home : 1 + _random.Below(_cluster.Servers.Length);
        SimulatedServer server = _cluster.Server(_server);

        // Avoid read-only servers that have another ensemble's data, because the model cannot check their responses.
        if (!server.IsUp || server.PausedUntil > _cluster.Now || (server.Condition.IsForeign && _cluster.Plan.LocalSessions))
        {
            _server = 0;
            return false;
        }

        ClientWire wire = server.Connections.Accept(this);
        if (!server.IsUp)
            return false;
        _wire = wire;
        NoteReconnect(server);
        _isConnected = false;
        _lastReceivedAt = _cluster.Now;
        _mustSee = 0;
        if (Session == 0)
        {
            _timeout = SessionTimeout ?? (_cluster.Plan.Tick * _random.Between(2, 20));
            _password = new byte[16];
            _lastXid = 0;
        }

        _usesWrongPassword = Session != 0 && _cluster.Plan.Features.WrongPasswords is > 0 and var often && _random.NextBool(often);
        byte[] password = _usesWrongPassword ? WrongPassword() : _password;
        using FrameBuffer frame = new();
        var writer = new JuteWriter(frame);
        new ConnectRequest(0, _seen, _timeout, Session, password, ReadOnly: _cluster.Plan.LocalSessions && _random.NextBool(500)).Write(ref writer);
        writer.WriteInt32(StopNotice.OptIn);
        writer.WriteInt32(QueueEntry.OptIn);
        writer.Flush();
        Send(frame.WrittenSpan.ToArray());
        return true;
    }

    private void AbandonConnection()
    {
        _cluster.Probes.Hit("client-gave-up");
        _server = 0;
        Disconnect(notifiesServer: _random.NextBool(500));
    }

    private void Disconnect(bool notifiesServer)
    {
        ClientWire wire = _wire!;
        _wire = null;
        if (!_isConnected && !_usesWrongPassword && Session != 0)
            _unanswered = wire;
        _isConnected = _isReadOnly = false;
        wire.IsClosedAtClient = true;
        if (_sent.Count > 0)
            _cluster.Probes.Hit("outcome-unknown");
        _sent.Clear();
        if (notifiesServer)
            SendOver(wire, null);
    }

    private void Forget()
    {
        Session = 0;
        _unanswered = null;
        _mayBeElsewhere = false;
        _localTo = null;
        _hasAskedToClose = false;
        _isConnected = false;
        _watches.Clear();
    }

    private void ActLater(long microseconds) =>
        _cluster.Events.Add(_cluster.Now + microseconds, new SimulatedEvent(EventKind.ClientActs, null, this, ++_acts));

    private void Send(byte[] frame)
    {
        _lastSent = _cluster.Now;
        if (_wire is { } wire)
            SendOver(wire, frame);
    }

    private void SendOver(ClientWire wire, byte[]? frame)
    {
        if (wire.IsDead)
            wire.Late.Enqueue(frame);
        else
            Enqueue(wire, frame);
    }

    private void Enqueue(ClientWire wire, byte[]? frame)
    {
        wire.ToServer.Enqueue(frame);
        wire.LastAtServer = Math.Max(wire.LastAtServer + 1, _cluster.Now + _cluster.Network.Latency());
        _cluster.Events.Add(wire.LastAtServer, new SimulatedEvent(EventKind.ServerArrival, wire.Server, wire));
    }

    private void SendEndToSelf(ClientWire wire)
    {
        wire.ToClient.Enqueue(null);
        wire.LastAtClient = Math.Max(wire.LastAtClient + 1, _cluster.Now + _cluster.Network.Latency());
        _cluster.Events.Add(wire.LastAtClient, new SimulatedEvent(EventKind.ClientArrival, null, wire));
    }

    private void ReceiveHandshake(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        ConnectResponse response = ConnectResponse.Read(ref reader);
        if (_usesWrongPassword)
        {
            CheckWrongPassword(response);
            return;
        }

        ModelSession? known = _cluster.Model.Session(response.SessionId == 0 ? Session : response.SessionId);
        if (response.SessionId == 0)
        {
            if (Session != 0 && known is { ClosedBy: 0 } && !_hasAskedToClose && !_cluster.Rules.Sessions.IsClosing(Session) && !HasLeftItsServer(known))
                throw new ViolationException("N1", $"session 0x{Session:x} is refused, but was never closed");
            _cluster.Probes.Hit("session-refused");
            Forget();
            Disconnect(notifiesServer: false);
            return;
        }

        if (Session != 0 && response.SessionId != Session)
            throw new ViolationException("N4", $"client {Number} resumed session 0x{Session:x}, but received 0x{response.SessionId:x}");
        if (known is null && !_cluster.Plan.LocalSessions)
            throw new ViolationException("N1", $"session 0x{response.SessionId:x} was granted before it was committed");
        if (known is null)
        {
            _cluster.Model.RegisterLocal(response.SessionId);
            _localTo = _cluster.Server(_server).Replica;
        }

        if (Session != 0)
            _cluster.Probes.Hit(known is null ? "local-session-reattached" : "session-reattached");
        Session = response.SessionId;
        _password = response.Password!;
        _timeout = response.TimeoutMilliseconds;
        _isConnected = true;
        _isReadOnly = response.ReadOnly == true;
        _isOfferedEntries = reader.ReadBoolean();
        _watches.Connected();
        _cluster.Trace.Add(_cluster.Now, Self, "is connected", Session, _server, _isReadOnly ? "to read only" : null);
        if (!_isReadOnly)
            AuthenticateAsOperator();
        if (!_watches.AreSet && !_isReadOnly)
            Send(new RequestHeader(WellKnownXid.SetWatches, OpCode.SetWatches2), _watches.ToRequest(_seen));
    }

    /// <summary>
    /// Checks that a server disconnects a client as "session moved" only if the session may really have moved. Otherwise, the client could
    /// be disconnected after every reconnect. The check is skipped if observers replicate from followers, because requests then have
    /// several routes to the leader. It is also skipped with local sessions or Apache servers, which follow other rules.
    /// </summary>
    public void CheckMovedDisconnect(ClientWire wire)
    {
        if (wire == _wire && !_mayBeElsewhere && _cluster.Plan is { ObserverMasters: false, LocalSessions: false, Kinds.Apache: 0 })
            throw new ViolationException("L4", $"client {Number} is disconnected by server {_server} as if session 0x{Session:x} had moved");
    }

    private void NoteReconnect(SimulatedServer server)
    {
        _mayBeElsewhere |= _unanswered is { } earlier && (earlier.Server != server || earlier.IsDead || earlier.ToServer.Count > 0);
        _unanswered = null;
    }

    private byte[] WrongPassword()
    {
        byte[] wrong = [.. _password];
        wrong[_random.Below(wrong.Length)] ^= (byte)(1 << _random.Below(8));
        return wrong;
    }

    /// <summary>
    /// Checks that a handshake with a wrong password is rejected. The session stays valid, and its client reconnects later.
    /// </summary>
    private void CheckWrongPassword(in ConnectResponse response)
    {
        if (response.SessionId != 0)
            throw new ViolationException("N4", $"session 0x{Session:x} of client {Number} was resumed with a wrong password");
        _cluster.Probes.Hit("wrong-password-refused");
        Disconnect(notifiesServer: false);
    }

    /// <summary>
    /// Whether the client may have lost its local session by switching servers or through a server restart. A session that was upgraded to
    /// a global one can also be lost until the client has seen the upgrade's zxid, because the new server may not have applied the upgrade.
    /// </summary>
    private bool HasLeftItsServer(ModelSession known) =>
        _localTo is { } home && known.OpenedBy > _seen && !ReferenceEquals(_cluster.Server(_server).Replica, home);

    /// <summary>Sends a request to a read-only server, which serves reads and rejects writes.</summary>
    private void SendReadOnlyRequest()
    {
        if (_sent.Count > 0 || _isStopping)
            return;
        if (_random.NextBool(200))
            Send(NewRequest(OpCode.SetData, Path(), Value()));
        else
            Send(NewRequest(_random.Of(OpCode.Exists, OpCode.GetData, OpCode.GetChildren2), Path()));
    }

    /// <summary>
    /// Checks a read-only server's response. Reads are not checked if the server has restarted, because its tree may then contain
    /// uncommitted entries. The response's zxid does not advance the client's last seen zxid.
    /// </summary>
    private void ReceiveReadOnlyResponse(in ReplyHeader header, ref JuteReader reader)
    {
        if (header.Xid == WellKnownXid.Ping)
            return;
        if (!_sent.TryDequeue(out Request? request) || request.Xid != header.Xid)
            throw new ViolationException("N3", $"client {Number} received xid {header.Xid}, but expected a reply to {request}");
        if (header.Zxid < _seen)
            throw new ViolationException("N3", $"client {Number} received {new Zxid(header.Zxid)} in read-only mode, after {new Zxid(_seen)}");
        if (request.IsWrite)
        {
            Same(request, header.Error, ErrorCode.NotReadOnly);
            _cluster.Probes.Hit("refused-without-leader");
            return;
        }

        _cluster.Probes.Hit("read-without-leader");
        if (_cluster.Server(_server).Record.Applied >= 0)
            CheckRead(request, header, ref reader);
    }

    private void Ask()
    {
        if (_isReadOnly)
        {
            SendReadOnlyRequest();
            return;
        }

        if (_sent.Count >= _cluster.Plan.Workload.Depth || _isStopping || !_watches.AreSet)
        {
            Ping();
            return;
        }

        AskForWanted();

        int count = _cluster.Plan.Workload.Depth > 1 ? 1 + _random.Below(_cluster.Plan.Workload.Depth) : 1;
        for (; count > 0 && _wire is not null && _isConnected && _sent.Count < _cluster.Plan.Workload.Depth; count--)
            Decide(Draw());
    }

    private void Decide(OperationKind operation)
    {
        // Fork the random source, so that the draws for one request do not affect the next.
        RandomSource all = _random;
        _random = all.Fork();
        if (_cluster.Decisions.Allow(new Decision(Number, ++_decisions, OperationKinds.Names[(int)operation])))
            Do(operation);
        _random = all;
    }

    private void Ping()
    {
        if (_cluster.Now - _lastSent < _timeout * 1000L / 3)
            return;
        Send(new RequestHeader(WellKnownXid.Ping, OpCode.Ping), default(EmptyRecord));
    }

    private OperationKind Draw()
    {
        int[] weights = Weights ?? _cluster.Plan.Workload.Weights;
        int sum = 0;
        foreach (int weight in weights)
            sum += weight;
        int at = _random.Below(sum);
        for (int i = 0; i < weights.Length; i++)
        {
            at -= weights[i];
            if (at < 0)
                return (OperationKind)i;
        }

        return OperationKind.Create;
    }

    private void Do(OperationKind operation)
    {
        switch (operation)
        {
            case OperationKind.Create:
                Write(New(_random.NextBool(500) ? OpCode.Create : OpCode.Create2, CreateMode.Persistent));
                break;
            case OperationKind.CreateSequential:
                Write(_isOfferedEntries && _random.NextBool(500)
                    ? EntryOrRelease()
                    : New(OpCode.Create2, _random.NextBool(300) ? CreateMode.EphemeralSequential : CreateMode.PersistentSequential));
                break;
            case OperationKind.CreateEphemeral:
                Write(New(OpCode.Create, CreateMode.Ephemeral));
                break;
            case OperationKind.CreateContainer:
                Write(New(OpCode.CreateContainer, CreateMode.Container));
                break;
            case OperationKind.CreateTtl:
                Write(New(OpCode.CreateTtl, CreateMode.PersistentWithTtl, _random.Between(1, _cluster.Plan.Tick * 10)));
                break;
            case OperationKind.SetData:
                Write(NewRequest(OpCode.SetData, Path(), Value(), version: Version()));
                break;
            case OperationKind.Delete:
                Write(NewRequest(OpCode.Delete, Path(), version: Version()));
                break;
            case OperationKind.SetAcl:
                Write(NewRequest(OpCode.SetAcl, Path(), version: Version(), hides: _cluster.Plan.HidesZnodes && _random.NextBool(500)));
                break;
            case OperationKind.Multi:
                Write(NewRequest(OpCode.Multi, "/", parts: Parts()));
                break;
            case OperationKind.Exists or OperationKind.GetData or OperationKind.GetChildren:
                Read(operation);
                break;
            case OperationKind.GetAcl:
                Send(NewRequest(OpCode.GetAcl, Path()));
                break;
            case OperationKind.MultiRead:
                Send(NewRequest(OpCode.MultiRead, "/", parts: Reads()));
                break;
            case OperationKind.RemoveWatches:
                RemoveWatches();
                break;
            case OperationKind.ChangeMembers:
                ChangeMembers();
                break;
            case OperationKind.ReadMembers:
                Send(NewRequest(OpCode.GetData, MembersPath));
                break;
            case OperationKind.Sync:
                Sync();
                break;
            case OperationKind.WatchPersistently or OperationKind.WatchRecursively:
                AddWatch(operation == OperationKind.WatchRecursively ? AddWatchMode.PersistentRecursive : AddWatchMode.Persistent);
                break;
            case OperationKind.CloseSession:
                Write(NewRequest(OpCode.CloseSession, "/"));
                break;
            case OperationKind.Move:
                _cluster.Probes.Hit("client-moves");
                _server = 0;
                Disconnect(notifiesServer: _random.NextBool(500));
                break;
            case OperationKind.ChangeQuota:
                ChangeQuota();
                break;
        }
    }

    private void Write(Request request)
    {
        _cluster.Model.Register(request);
        Send(request);
    }

    private Request EntryOrRelease()
    {
        if (_entered is { } path)
        {
            _entered = null;
            return NewRequest(OpCode.Delete, path);
        }

        string parent = Path();
        int levels = parent.Count('/') - (_random.NextBool(100) ? 1 : 0);
        Request request = NewRequest(OpCode.Create2, parent + "/q", Value(), CreateMode.EphemeralSequential);
        request.Entry = new(levels, levels - _random.Below(2), Lists: _random.NextBool(800));
        return request;
    }

    private void Read(OperationKind operation)
    {
        OpCode code = operation switch { OperationKind.Exists => OpCode.Exists, OperationKind.GetData => OpCode.GetData, _ => OpCode.GetChildren2 };
        Send(NewRequest(code, Path(), watch: _random.NextBool(300) && _watches.Count < MaxWatches));
    }

    /// <summary>Sends a <c>sync</c>, and a read after it if the pipeline has room.</summary>
    public void Sync()
    {
        Send(NewRequest(OpCode.Sync, "/"));
        if (_wire is not null && _sent.Count < _cluster.Plan.Workload.Depth)
            Read(_random.Of(OperationKind.Exists, OperationKind.GetData, OperationKind.GetChildren));
    }

    private void RemoveWatches()
    {
        string path = _watches.Count > 0 && _random.NextBool(800) ? _watches.PathAt(_random.Below(_watches.Count)) : Path();
        WatcherType type = _random.Of(WatcherType.Children, WatcherType.Data, WatcherType.Any, WatcherType.Persistent, WatcherType.PersistentRecursive);
        Send(NewRequest(OpCode.RemoveWatches, path, version: (int)type));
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
            SentAt = _cluster.Now,
            After = _cluster.Model.LastSeenZxid,
        };

    private MultiOperation[] Parts()
    {
        var parts = new MultiOperation[_random.Between(1, 4)];
        for (int i = 0; i < parts.Length; i++)
        {
            parts[i] = _random.Below(6) switch
            {
                0 => new MultiOperation(OpCode.Create, Path(), Value(), Acl.Open, CreateMode.Persistent),
                1 => new MultiOperation(OpCode.Create2, Path(), Value(), Acl.Open, CreateMode.EphemeralSequential),
                2 => new MultiOperation(OpCode.Check, Path(), Version: Version()),
                3 => new MultiOperation(OpCode.Delete, Path(), Version: Version()),
                _ => new MultiOperation(OpCode.SetData, Path(), Value(), Version: Version()),
            };
        }

        return parts;
    }

    private MultiOperation[] Reads()
    {
        var parts = new MultiOperation[_random.Between(1, 4)];
        for (int i = 0; i < parts.Length; i++)
            parts[i] = new MultiOperation(_random.Of(OpCode.GetData, OpCode.GetChildren), Path());
        return parts;
    }

    private string Path()
    {
        int names = _cluster.Plan.Workload.Names;
        string path = $"/{(char)('a' + _random.Below(names))}";
        while (_random.NextBool(400))
            path += $"/{(char)('a' + _random.Below(names))}";
        return path;
    }

    private byte[] Value()
    {
        byte[] value = new byte[_random.NextBool(_cluster.Plan.Workload.LargeValues) ? _random.Below(3000) : 8 + _random.Below(24)];
        for (int i = 0; i < value.Length; i += 8)
            BitConverter.TryWriteBytes(value.AsSpan(i), _random.Next());
        return value;
    }

    private int Version() => _random.NextBool(700) ? -1 : _random.Below(4);

    private void Send(Request request)
    {
        _sent.Enqueue(request);
        _hasAskedToClose |= request.Code == OpCode.CloseSession;
        RequestHeader header = new(request.Xid, request.Code);
        switch (request.Code)
        {
            case OpCode.Create2 when request.Entry is { } entry:
                Send(header, new CreateRequest(request.Path, request.Data, Acl.Open, request.Mode), entry);
                break;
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
                Send(header, new SetAclRequest(request.Path, ModelNode.AclOf(request.Hides), request.Version));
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

    private void Send<T>(RequestHeader header, T record, QueueEntry? entry = null)
        where T : IJuteRecord<T>
    {
        using FrameBuffer frame = new();
        var writer = new JuteWriter(frame);
        header.Write(ref writer);
        record.Write(ref writer);
        entry?.Write(ref writer);
        writer.Flush();
        Send(frame.WrittenSpan.ToArray());
    }

    /// <summary>The credentials that permit reconfiguration.</summary>
    public static ReadOnlySpan<byte> Operator => "operator:secret"u8;

    /// <summary>A reconfiguration that the client requests repeatedly.</summary>
    public MemberChange? Wanted { get; set; }

    private MemberHistory Members => _cluster.Rules.Members;

    private void AuthenticateAsOperator()
    {
        if (_cluster.Plan.Reconfigures)
            Send(new RequestHeader(WellKnownXid.Auth, OpCode.Auth), new AuthPacket(0, "digest", Operator.ToArray()));
    }

    private void ChangeMembers()
    {
        // The final checks need a stable membership.
        if (_cluster.Faults.HasEnded || !_cluster.Plan.Reconfigures)
            return;

        long expected = _random.Below(20) switch { 0 => 1, < 6 => Members.Present.Since.Value is not 0 and var known ? known : -1, _ => -1 };
        Write(NewRequest(OpCode.Reconfig, MembersPath, change: DrawChange() with { Expected = expected }));
    }

    private void AskForWanted()
    {
        if (Wanted is { } change && !_sent.Any(static request => request.Change is not null))
            Write(NewRequest(OpCode.Reconfig, MembersPath, change: change));
    }

    private MemberChange DrawChange()
    {
        MemberList present = Members.Present;
        long sid = _random.NextBool(200) && _cluster.Leader is { } leader ? leader.Sid : 1 + _random.Below(_cluster.Servers.Length);
        QuorumRole role = _random.NextBool(700) ? QuorumRole.Participant : QuorumRole.Observer;
        bool isFew = present.Voters.Length < 3 && _random.NextBool(800);
        switch (_random.Below(10))
        {
            case 0:
                // Replace the whole member list, with random roles.
                QuorumRole AnyRole() => isFew || _random.NextBool(700) ? QuorumRole.Participant : QuorumRole.Observer;
                var chosen = _cluster.Servers.Where(_ => isFew || _random.NextBool(700)).Select(server => (server.Sid, AnyRole()));
                return new MemberChange([.. chosen], [], ReplacesAll: true, -1);
            case < 5 when !isFew && present.RoleOf(sid) is not null:
                return new MemberChange([], [sid], ReplacesAll: false, -1);
            case 5 when !isFew:
                // Swap one member for another.
                return new MemberChange([(1 + _random.Below(_cluster.Servers.Length), role)], [sid], ReplacesAll: false, -1);
            default:
                return new MemberChange([(sid, isFew ? QuorumRole.Participant : role)], [], ReplacesAll: false, -1);
        }
    }

    private static ReconfigRequest ToRequest(MemberChange change)
    {
        string joining = string.Join(',', change.Joining.Select(
            member => $"server.{member.Sid}={SimulatedCluster.MemberOf(member.Sid, member.Role, change.Moves)}").Concat(change.Hierarchy));
        return change.ReplacesAll
            ? new ReconfigRequest(null, null, joining, change.Expected)
            : new ReconfigRequest(joining, string.Join(',', change.Leaving), null, change.Expected);
    }

    /// <summary>Checks that the returned member list is the one in effect at the response's zxid.</summary>
    private void CheckMembers(Request request, long zxid, ref JuteReader reader)
    {
        string text = Encoding.UTF8.GetString(reader.ReadBuffer() ?? []);
        MemberList expected = Members.At(zxid);
        MemberList shown = MemberList.Of(QuorumConfiguration.Parse(text));

        // Accept a different version for the initial member list, because the first leader assigns it without a transaction.
        bool isSame = shown.HasSameMembers(expected) && (shown.Since == expected.Since || (expected.Since == Zxid.Zero && shown.Since.Counter == 0));
        if (!isSame)
            throw new ViolationException("D2", $"{request} at {new Zxid(zxid)} returned {shown}, but the members are {expected}");
        _cluster.Probes.Hit("members-shown");
    }

    /// <summary>
    /// Creates, changes, deletes or reads the quota of a top-level subtree. Its <c>zookeeper_limits</c> and <c>zookeeper_stats</c> znodes
    /// are always created or deleted together, in one multi. A <c>zookeeper_stats</c> znode on its own could differ between servers,
    /// because only a server that loads a snapshot recalculates it.
    /// </summary>
    private void ChangeQuota()
    {
        string subtree = $"/{(char)('a' + _random.Below(_cluster.Plan.Workload.Names))}";
        string limits = ModelQuotas.LimitsOf(subtree);
        string usage = ModelQuotas.UsageOf(subtree);
        byte[] text = ModelQuotas.ToText(_random.Between(2, 30), _random.Between(50, 2000));
        switch (_random.Below(10))
        {
            case 0 or 1:
                Write(NewRequest(OpCode.Create, ModelQuotas.Root + subtree));
                break;
            case 2 or 3:
                MultiOperation counted = new(OpCode.Create, usage, "count=0,bytes=0"u8.ToArray(), Acl.Open);
                Write(NewRequest(OpCode.Multi, "/", parts: [new(OpCode.Create, limits, text, Acl.Open), counted]));
                break;
            case 4:
                Write(NewRequest(OpCode.Multi, "/", parts: [new(OpCode.Delete, usage), new(OpCode.Delete, limits)]));
                break;
            case 5:
                Write(NewRequest(OpCode.SetData, limits, text));
                break;
            default:
                Send(NewRequest(OpCode.GetData, usage));
                break;
        }
    }

    private void Receive(ReadOnlySpan<byte> frame)
    {
        if (!_isConnected)
        {
            ReceiveHandshake(frame);
            return;
        }

        if (QueueEntry.ReadNotice(frame) is { } isOffered)
        {
            _isOfferedEntries = isOffered;
            return;
        }

        var reader = new JuteReader(frame);
        ReplyHeader header = ReplyHeader.Read(ref reader);
        if (header.Xid == WellKnownXid.Notification)
        {
            _watches.ReceiveEvent(header.Zxid, WatcherEvent.Read(ref reader), _seen);
            return;
        }

        _cluster.Trace.Add(_cluster.Now, Self, "is answered", header.Xid, header.Zxid);
        if (header.Xid == WellKnownXid.Auth)
        {
            // As in Apache ZooKeeper, an auth response carries no zxid.
            if (header.Error != ErrorCode.Ok)
                throw new ViolationException("N3", $"client {Number} failed to authenticate: {header.Error}");
            return;
        }

        if (_isReadOnly)
        {
            ReceiveReadOnlyResponse(header, ref reader);
            return;
        }

        if (header.Zxid < _seen)
            throw new ViolationException("N3", $"client {Number} received {new Zxid(header.Zxid)} after {new Zxid(_seen)}");
        _seen = header.Zxid;
        switch (header.Xid)
        {
            case WellKnownXid.Ping:
                break;
            case WellKnownXid.SetWatches:
                _watches.WatchesAreSet(header);
                break;
            default:
                ReceiveResponse(header, ref reader);
                break;
        }

        _watches.CheckWatches(_seen);
    }

    private void ReceiveResponse(in ReplyHeader header, ref JuteReader reader)
    {
        if (!_sent.TryDequeue(out Request? request) || request.Xid != header.Xid)
            throw new ViolationException("N3", $"client {Number} received xid {header.Xid}, but expected a reply to {request}");

        // A write rejected because a disk is full does not count as progress, because writes must succeed once space is free. A write
        // rejected because of the memory limit does count, because the tree may stay at that limit for the rest of the run.
        if (header.Error != ErrorCode.NotReadOnly || (request.Zxid != 0 && _cluster.Plan.Memory is not null))
            Progress++;
        if (header.Zxid < request.MustSee || header.Zxid < _mustSee)
            throw new ViolationException("rule 5", $"{request} returned at {new Zxid(header.Zxid)}, but an earlier sync requires {new Zxid(_mustSee)}");
        if (request.IsWrite)
            CheckWrite(request, header, ref reader);
        else
            CheckRead(request, header, ref reader);

        _cluster.Model.LastSeenZxid = Math.Max(_cluster.Model.LastSeenZxid, header.Zxid);
        if (request.Code == OpCode.CloseSession)
        {
            Forget();
            Disconnect(notifiesServer: true);
        }
    }

    private void CheckWrite(Request request, in ReplyHeader header, ref JuteReader reader)
    {
        if (request.Zxid == 0)
        {
            if (header.Error == ErrorCode.NotReadOnly && _cluster.Faults.HaveFilledDisk)
            {
                request.IsRefused = true;
                _cluster.Probes.Hit("refused-where-it-arrived");
                return;
            }

            // A closing session's requests are rejected without a transaction. Closing a local session needs no transaction either.
            if (header.Error is ErrorCode.SessionExpired || (request.Code == OpCode.CloseSession && _cluster.Model.Session(request.Session) is null))
                return;
            throw new ViolationException("D1", $"{request} returned {header.Error} at {new Zxid(header.Zxid)} without a committed transaction");
        }

        if (header.Zxid != request.Zxid)
            throw new ViolationException("D1", $"{request} committed at {new Zxid(request.Zxid)}, but returned {new Zxid(header.Zxid)}");
        Outcome expected = request.Outcome;
        if (request.Parts is not null)
        {
            CheckMulti(request, header, ref reader);
            return;
        }

        if (header.Error != expected.Error)
            throw new ViolationException("D1", $"{request} returned {header.Error} instead of {expected.Error}");
        if (header.Error != ErrorCode.Ok)
            return;

        switch (request.Code)
        {
            case OpCode.Create:
                Same(request, reader.ReadString()!, expected.Path!);
                break;
            case OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                Same(request, reader.ReadString()!, expected.Path!);
                Same(request, ZnodeStat.Read(ref reader), expected.Stat);
                if (request.Entry is { } entry)
                    CheckEntry(request, entry, ref reader);
                break;
            case OpCode.SetData or OpCode.SetAcl:
                Same(request, ZnodeStat.Read(ref reader), expected.Stat);
                break;
            case OpCode.Reconfig:
                CheckMembers(request, header.Zxid, ref reader);
                break;
            default:
                break;
        }
    }

    private void CheckEntry(Request request, in QueueEntry entry, ref JuteReader reader)
    {
        _entered = request.Outcome.Path;
        Same(request, reader.ReadInt32(), (request.PartOutcomes?.Length ?? 1) - 1);
        ModelNode parent = _cluster.Model.Tree.History(ModelTree.ParentOf(request.Path)).At(request.Zxid);
        bool isListed = reader.Remaining > 0;

        // A server that is short of memory may omit any listing.
        if (isListed || _cluster.Plan.Memory is null)
            Same(request, isListed, entry.Lists && !parent.IsHidden);
        if (!isListed)
            return;

        Same(request, string.Join(' ', reader.ReadStrings()!.Order(StringComparer.Ordinal)), string.Join(' ', parent.Children));
        Same(request, ZnodeStat.Read(ref reader), parent.WireStat);
        _cluster.Probes.Hit("entry-listed");
    }

    private static void CheckMulti(Request request, in ReplyHeader header, ref JuteReader reader)
    {
        if (header.Error != ErrorCode.Ok)
        {
            Same(request, header.Error, request.Outcome.Error);
            return;
        }

        IReadOnlyList<MultiResult> results = MultiResponse.Read(ref reader).Results;
        Outcome[] expected = request.PartOutcomes!;
        bool failed = request.Outcome.Error != ErrorCode.Ok;
        for (int i = 0; i < expected.Length; i++)
        {
            Same(request, results[i].Error, expected[i].Error);
            if (failed || expected[i].Path is null)
                continue;
            Same(request, results[i].Path!, expected[i].Path!);
        }
    }

    private void CheckRead(Request request, in ReplyHeader header, ref JuteReader reader)
    {
        switch (request.Code)
        {
            case OpCode.Sync:
                if (header.Zxid < request.After)
                    throw new ViolationException("rule 5", $"a sync returned at {new Zxid(header.Zxid)}, but a client had seen {new Zxid(request.After)}");
                _mustSee = request.After;
                _cluster.Probes.Hit("sync-answered");
                return;
            case OpCode.AddWatch:
                if (header.Error == ErrorCode.Ok)
                    _watches.AddPersistentWatch(request, header.Zxid);
                return;
            case OpCode.RemoveWatches:
                _watches.WatchesAreRemoved(request, header);
                return;
            case OpCode.MultiRead:
                CheckReads(request, header, ref reader);
                return;
            case OpCode.GetData when request.Path == MembersPath:
                Same(request, header.Error, ErrorCode.Ok);
                CheckMembers(request, header.Zxid, ref reader);
                return;
        }

        ModelNode node = _cluster.Model.Tree.History(request.Path).At(header.Zxid);
        bool isRefused = node.Exists && node.IsHidden && request.Code != OpCode.GetAcl;
        Same(request, header.Error, isRefused ? ErrorCode.NoAuth : node.Exists ? ErrorCode.Ok : ErrorCode.NoNode);
        if (isRefused)
        {
            _cluster.Probes.Hit("read-refused");
            return;
        }

        if (request.Watch)
            _watches.AddOneTimeWatch(request, node.Exists, header.Zxid);
        if (!node.Exists)
            return;

        switch (request.Code)
        {
            case OpCode.GetData:
                byte[]? data = reader.ReadBuffer();
                if (!data.AsSpan().SequenceEqual(node.Data))
                    throw new ViolationException("D2", $"{request} at {new Zxid(header.Zxid)} returned different data than the model");
                break;
            case OpCode.GetChildren2:
                string[] children = [.. reader.ReadStrings()!];
                Array.Sort(children, StringComparer.Ordinal);
                if (!children.AsSpan().SequenceEqual(node.Children))
                    throw new ViolationException("D2", $"{request} at {new Zxid(header.Zxid)}: {string.Join(' ', children)} instead of {string.Join(' ', node.Children)}");
                break;
            case OpCode.GetAcl:
                // getAcl succeeds even if the ACL denies reads, because the admin permission is sufficient.
                IReadOnlyList<Acl> expected = ModelNode.AclOf(node.IsHidden);
                if (!reader.ReadAcls()!.SequenceEqual(expected))
                    throw new ViolationException("D2", $"{request} at {new Zxid(header.Zxid)} returned a different ACL than the model");
                _cluster.Probes.Hit(node.IsHidden ? "hiding-list-shown" : "open-list-shown");
                break;
        }

        Same(request, ZnodeStat.Read(ref reader), node.WireStat);
    }

    /// <summary>Checks a multi-read response: each read has its own result, and all results come from the same tree state.</summary>
    private void CheckReads(Request request, in ReplyHeader header, ref JuteReader reader)
    {
        Same(request, header.Error, ErrorCode.Ok);
        IReadOnlyList<MultiResult> results = MultiResponse.Read(ref reader).Results;
        Same(request, results.Count, request.Parts!.Length);
        for (int i = 0; i < results.Count; i++)
        {
            ModelNode node = _cluster.Model.Tree.History(request.Parts[i].Path).At(header.Zxid);
            Same(request, results[i].Error, !node.Exists ? ErrorCode.NoNode : node.IsHidden ? ErrorCode.NoAuth : ErrorCode.Ok);
            if (results[i].Error != ErrorCode.Ok)
                continue;
            bool isSame = request.Parts[i].Type == OpCode.GetData
                ? results[i].Data.AsSpan().SequenceEqual(node.Data) && results[i].Stat == node.WireStat
                : results[i].Children!.Order(StringComparer.Ordinal).SequenceEqual(node.Children);
            if (!isSame)
                throw new ViolationException("D2", $"{request}: read {i} of {request.Parts[i].Path} at {new Zxid(header.Zxid)} differs from the model");
        }

        _cluster.Probes.Hit("multi-read");
    }

    private static void Same<T>(Request request, T answered, T expected)
        where T : IEquatable<T>
    {
        if (!answered.Equals(expected))
            throw new ViolationException("D2", $"{request} at {new Zxid(request.Zxid)} returned {answered}, but the model expects {expected}");
    }

    public static void Same(Request request, ErrorCode answered, ErrorCode expected)
    {
        if (answered != expected)
            throw new ViolationException("D1", $"{request} returned {answered}, but the model expects {expected}");
    }
}
