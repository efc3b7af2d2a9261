using Coordination.Protocol;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Clients;

/// <summary>
/// A client that opens one session after another. It connects to any server, sends random requests, reconnects after a connection loss, and
/// checks every response against the model.
/// </summary>
internal sealed partial class SimulatedClient
{
    private readonly SimulatedWorld _world;
    private Chance _chance;
    private readonly Queue<Request> _sent = new();
    private ClientWire? _wire;
    private bool _isConnected;
    private byte[] _password = new byte[16];
    private long _seen;
    private int _lastXid;
    private int _timeout;
    private long _lastHeard;
    private long _lastSent;
    private long _mustSee;
    private long _server;
    private int _acts;
    private bool _isStopping;

    public SimulatedClient(SimulatedWorld world, int number, Chance chance)
    {
        _world = world;
        Number = number;
        _chance = chance;
        if (chance.Happens(world.Plan.Workload.Readers))
            Weights = WorkloadRates.Only(Deed.Exists, Deed.GetData, Deed.GetChildren, Deed.Sync, Deed.WatchPersistently);
    }

    public int Number { get; }

    /// <summary>Operation weights that override the plan's.</summary>
    public int[]? Weights { get; set; }

    /// <summary>The only server that the client connects to; 0 for any.</summary>
    public long Home { get; set; }

    /// <summary>The session id; 0 for none.</summary>
    public long Session { get; private set; }

    /// <summary>The number of responses since <see cref="ExpectProgress"/>.</summary>
    public int Progress { get; private set; }

    /// <summary>The time until which the client does not read from its connection.</summary>
    public long ReadsFrom { get; set; }

    /// <summary>Whether its process is suspended: it sends no requests and no pings, and does not time out.</summary>
    public bool IsSuspended { get; set; }

    /// <summary>Whether no request is in flight.</summary>
    public bool IsQuiet => _sent.Count == 0;

    private long Self => 100 + Number;

    public void Start() => ActLater(_chance.Exponential(_world.Plan.ThinkTime) + 1);

    public void ExpectProgress() => Progress = 0;

    public void Stop() => _isStopping = true;

    /// <summary>Whether it has a session on a server and may send requests.</summary>
    public bool IsServedBy(SimulatedServer server) => _isConnected && _isReady && !_isReadOnly && _wire!.Server == server;

    /// <summary>Makes a server its <see cref="Home"/> and leaves any other server.</summary>
    public void MoveTo(long sid)
    {
        Home = sid;
        if (_server == sid)
            return;
        _server = 0;
        if (_wire is not null)
            Disconnect(tells: true);
    }

    /// <summary>Handles the client's timer: connects, times out or sends requests.</summary>
    public void Act(long number)
    {
        if (number != _acts)
            return;

        long pause = _chance.Exponential(_world.Plan.ThinkTime) + 1;
        if (IsSuspended)
            pause = long.MaxValue;
        else if (_wire is null)
            pause += Connect() ? 0 : _world.Plan.Tick * 100L;
        else if (_world.Now - _lastHeard > Patience)
            GiveUp();
        else if (_isConnected)
            Ask();
        ActLater(Math.Min(pause, _world.Plan.Tick * 500L));
    }

    /// <summary>Breaks the connection. The server may not notice for a long time.</summary>
    public void LoseConnection()
    {
        if (_wire is not { } wire)
            return;

        if (_chance.Happens(500))
        {
            // Half-open: neither end notices.
            wire.IsDead = true;
            _world.Probes.Hit("client-connection-half-open");
            return;
        }

        Disconnect(tells: _chance.Happens(700));
    }

    /// <summary>Handles the crash of a server.</summary>
    public void ServerGone(SimulatedServer server)
    {
        if (_wire is not { } wire || wire.Server != server)
            return;

        wire.IsOverAtServer = true;
        if (_chance.Happens(800))
            SendEndToSelf(wire);
        else
            wire.IsDead = true;
    }

    /// <summary>Delivers the frames sent over a half-open connection, even if the client has moved. It receives no responses.</summary>
    public void SendLate(ClientWire wire)
    {
        while (wire.Late.TryDequeue(out byte[]? frame))
        {
            _world.Probes.Hit("client-heard-late");
            Enqueue(wire, frame);
        }
    }

    /// <summary>Handles bytes from the server, or the end of the stream.</summary>
    public void Arrived(ClientWire wire)
    {
        if (ReadsFrom > _world.Now)
        {
            _world.Events.Add(ReadsFrom, new SimulatedEvent(EventKind.ClientArrival, null, wire));
            return;
        }

        if (!wire.ToClient.TryDequeue(out byte[]? bytes) || wire.IsOverAtClient)
            return;

        if (bytes is null)
        {
            Disconnect(tells: false);
            return;
        }

        _lastHeard = _world.Now;
        bytes.CopyTo(wire.Received.GetSpan(bytes.Length));
        wire.Received.Advance(bytes.Length);
        ReadOnlySpan<byte> rest = wire.Received.WrittenSpan;
        while (rest.Length >= sizeof(int) && !wire.IsOverAtClient)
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
        + $"{_sent.Count} sent, {Progress} answered{(_isReady ? "" : ", watches not set")}";

    private long Patience => (_isConnected ? _timeout : _world.Plan.Tick * 10) * 1000L * 2 / 3;

    private bool Connect()
    {
        // Retry the same server half of the time.
        if (_server == 0 || _chance.Happens(500))
            _server = Home != 0 ? Home : 1 + _chance.Below(_world.Servers.Length);
        SimulatedServer server = _world.Server(_server);

        // In read-only mode, a member with foreign data serves a tree that the model does not know.
        if (!server.IsUp || server.PausedUntil > _world.Now || (server.Condition.IsStranger && _world.Plan.LocalSessions))
        {
            _server = 0;
            return false;
        }

        ClientWire wire = server.Accept(this);
        if (!server.IsUp)
            return false;
        _wire = wire;
        ComesTo(server);
        _isConnected = false;
        _lastHeard = _world.Now;
        _mustSee = 0;
        if (Session == 0)
        {
            _timeout = _world.Plan.Tick * _chance.Between(2, 20);
            _password = new byte[16];
            _lastXid = 0;
        }

        _isStranger = Session != 0 && _world.Plan.Besides.WrongPasswords is > 0 and var often && _chance.Happens(often);
        byte[] password = _isStranger ? WrongPassword() : _password;
        using FrameBuffer frame = new();
        var writer = new JuteWriter(frame);
        new ConnectRequest(0, _seen, _timeout, Session, password, ReadOnly: _world.Plan.LocalSessions && _chance.Happens(500)).Write(ref writer);
        writer.Flush();
        Send(frame.WrittenSpan.ToArray());
        return true;
    }

    private void GiveUp()
    {
        _world.Probes.Hit("client-gave-up");
        _server = 0;
        Disconnect(tells: _chance.Happens(500));
    }

    private void Disconnect(bool tells)
    {
        ClientWire wire = _wire!;
        _wire = null;
        if (!_isConnected && !_isStranger && Session != 0)
            _unanswered = wire;
        _isConnected = _isReadOnly = false;
        wire.IsOverAtClient = true;
        if (_sent.Count > 0)
            _world.Probes.Hit("outcome-unknown");
        _sent.Clear();
        if (tells)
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
        _world.Events.Add(_world.Now + microseconds, new SimulatedEvent(EventKind.ClientActs, null, this, ++_acts));

    private void Send(byte[] frame)
    {
        _lastSent = _world.Now;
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
        wire.LastAtServer = Math.Max(wire.LastAtServer + 1, _world.Now + _world.Network.Latency());
        _world.Events.Add(wire.LastAtServer, new SimulatedEvent(EventKind.ServerArrival, wire.Server, wire));
    }

    private void SendEndToSelf(ClientWire wire)
    {
        wire.ToClient.Enqueue(null);
        wire.LastAtClient = Math.Max(wire.LastAtClient + 1, _world.Now + _world.Network.Latency());
        _world.Events.Add(wire.LastAtClient, new SimulatedEvent(EventKind.ClientArrival, null, wire));
    }
}
