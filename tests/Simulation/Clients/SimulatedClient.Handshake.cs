using Coordination.Protocol;
using Coordination.Simulation.Ensemble;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Clients;

/// <content>The session handshake, and requests to a read-only server.</content>
internal sealed partial class SimulatedClient
{
    private bool _isReady;
    private bool _hasAskedToClose;
    private bool _isReadOnly;

    // Whether this connection imitates another client that presents the session id with a wrong password.
    private bool _isStranger;

    // The last connection on which a reconnect handshake got no response.
    private ClientWire? _unanswered;

    // Whether the session may have moved to another server, or still may: an unanswered handshake can arrive late.
    private bool _mayBeElsewhere;

    /// <summary>The replica that last held this session as a local session; null if the session was never local.</summary>
    private object? _localTo;

    private void ReceiveHandshake(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        ConnectResponse response = ConnectResponse.Read(ref reader);
        if (_isStranger)
        {
            TurnAwayStranger(response);
            return;
        }

        ModelSession? known = _world.Model.Session(response.SessionId == 0 ? Session : response.SessionId);
        if (response.SessionId == 0)
        {
            if (Session != 0 && known is { ClosedBy: 0 } && !_hasAskedToClose && !_world.Rules.IsClosing(Session) && !HasLeftItsServer(known))
                throw new ViolationException("N1", $"session 0x{Session:x} is refused, and nobody has closed it");
            _world.Probes.Hit("session-refused");
            Forget();
            Disconnect(tells: false);
            return;
        }

        if (Session != 0 && response.SessionId != Session)
            throw new ViolationException("N4", $"client {Number} came with session 0x{Session:x} and is given 0x{response.SessionId:x}");
        if (known is null && !_world.Plan.LocalSessions)
            throw new ViolationException("N1", $"session 0x{response.SessionId:x} was given out before it was committed");
        if (known is null)
        {
            _world.Model.RegisterLocal(response.SessionId);
            _localTo = _world.Server(_server).Replica;
        }

        if (Session != 0)
            _world.Probes.Hit(known is null ? "local-session-reattached" : "session-reattached");
        Session = response.SessionId;
        _password = response.Password!;
        _timeout = response.TimeoutMilliseconds;
        _isConnected = true;
        _isReadOnly = response.ReadOnly == true;
        _isReady = _watches.Count == 0;
        _lastEvent = 0;
        _world.Trace.Add(_world.Now, Self, "is connected", Session, _server, _isReadOnly ? "to read only" : null);
        if (!_isReadOnly)
            ProveToBeOperator();
        if (!_isReady && !_isReadOnly)
            SendWatches();
    }

    /// <summary>
    /// Checks a disconnect for a moved session. If the client has only reconnected to the same server, the disconnect is wrong and could
    /// repeat forever. The check does not apply to observer masters, which give several routes to the leader, or to local sessions and
    /// Apache leaders, which have their own rules.
    /// </summary>
    public void TakenForGone(ClientWire wire)
    {
        if (wire == _wire && !_mayBeElsewhere && _world.Plan is { ObserverMasters: false, LocalSessions: false, Kinds.Apache: 0 })
            throw new ViolationException("L4", $"client {Number} is cut off by server {_server}, as if session 0x{Session:x} had gone on elsewhere");
    }

    private void ComesTo(SimulatedServer server)
    {
        _mayBeElsewhere |= _unanswered is { } earlier && (earlier.Server != server || earlier.IsDead || earlier.ToServer.Count > 0);
        _unanswered = null;
    }

    private byte[] WrongPassword()
    {
        byte[] wrong = [.. _password];
        wrong[_chance.Below(wrong.Length)] ^= (byte)(1 << _chance.Below(8));
        return wrong;
    }

    /// <summary>
    /// Checks that a handshake with a wrong password is rejected. The session stays valid, and its client reconnects later.
    /// </summary>
    private void TurnAwayStranger(in ConnectResponse response)
    {
        if (response.SessionId != 0)
            throw new ViolationException("N4", $"session 0x{Session:x} of client {Number} is given to somebody who does not know its password");
        _world.Probes.Hit("wrong-password-refused");
        Disconnect(tells: false);
    }

    /// <summary>
    /// Whether the client has lost a local session by connecting to another server or to its restarted server. The session may have just
    /// been upgraded, but another server need not know that unless the client has seen the upgrade's zxid.
    /// </summary>
    private bool HasLeftItsServer(ModelSession known) =>
        _localTo is { } home && known.OpenedBy > _seen && !ReferenceEquals(_world.Server(_server).Replica, home);

    /// <summary>Sends a request to a read-only server, which serves reads and rejects writes.</summary>
    private void AskWithoutLeader()
    {
        if (_sent.Count > 0 || _isStopping)
            return;
        if (_chance.Happens(200))
            Send(NewRequest(OpCode.SetData, Path(), Value()));
        else
            Send(NewRequest(_chance.Of(OpCode.Exists, OpCode.GetData, OpCode.GetChildren2), Path()));
    }

    /// <summary>
    /// Checks a read-only server's response. After a restart, its tree may contain uncommitted entries, so reads cannot be checked then.
    /// The client does not remember the zxids that it sees here.
    /// </summary>
    private void ReceiveWithoutLeader(in ReplyHeader header, ref JuteReader reader)
    {
        if (header.Xid == WellKnownXid.Ping)
            return;
        if (!_sent.TryDequeue(out Request? request) || request.Xid != header.Xid)
            throw new ViolationException("N3", $"client {Number} is answered number {header.Xid} where {request} comes next");
        if (header.Zxid < _seen)
            throw new ViolationException("N3", $"client {Number} is told {new Zxid(header.Zxid)} without a leader, after {new Zxid(_seen)}");
        if (request.IsWrite)
        {
            Same(request, header.Error, ErrorCode.NotReadOnly);
            _world.Probes.Hit("refused-without-leader");
            return;
        }

        _world.Probes.Hit("read-without-leader");
        if (_world.Server(_server).Record.Applied >= 0)
            CheckRead(request, header, ref reader);
    }
}
