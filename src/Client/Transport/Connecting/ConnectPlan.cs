using System.Net;

namespace Coordination.Client;

internal enum ConnectPhase
{
    /// <summary>The client needs a connection, and the retry pipeline has not started.</summary>
    Disconnected,

    /// <summary>The retry pipeline delays the next pass.</summary>
    BackingOff,

    /// <summary>A pass starts as soon as the session permits a handshake.</summary>
    PassDue,

    /// <summary>The pass continues with its next address.</summary>
    Choosing,

    AwaitingTurn,

    Resolving,

    /// <summary>A connection is being opened, or its session handshake is in flight.</summary>
    Attempting,

    PassFailed,

    Connected,
}

/// <summary>
/// Decides when and where the client connects, and when it leaves a server. It does no I/O: the caller reports events and carries out the
/// actions. A <i>pass</i> tries every address of every server once.
/// </summary>
internal sealed class ConnectPlan
{
    private readonly ClientSession _session;
    private readonly RetryTurn _turn;
    private readonly AddressOrder _order;
    private Candidate _attempt;
    private bool _hasFailed;
    private bool _hasFailedAfterTls;

    /// <param name="resolved">Returns a host's addresses from the latest successful lookup.</param>
    public ConnectPlan(ClientSession session, RetryTurn turn, Func<string, IPAddress[]> resolved, Random random)
    {
        (_session, _turn) = (session, turn);
        _order = new(resolved, random);
        Silence = new(session, _order);
    }

    public ConnectPhase Phase { get; private set; }

    /// <inheritdoc cref="AddressOrder.Servers"/>
    public ServerList Servers { get => _order.Servers; set => _order.Servers = value; }

    public SilenceWatch Silence { get; }

    /// <summary>Whether the client is replacing a working connection, which the application does not see as an outage.</summary>
    public bool IsSwitching { get; private set; }

    public bool HasSession => _session.State is SessionState.Connected or SessionState.Suspended;

    public bool HasProbes => Silence.IsProbing || _order.NextProbe is not null;

    /// <summary>The probes that the caller must open and keep up to date. It closes all others.</summary>
    public IEnumerable<Probe> Probes => _order.NextProbe is { } next ? Silence.Probes.Append(next) : Silence.Probes;

    // A client with a session never waits, because it could lose its locks.
    private bool NeedsTurn => _hasFailedAfterTls && !HasSession;

    /// <summary>Returns what to do now, or null to wait for an event or for <see cref="NextDue"/>.</summary>
    public ConnectAction? Next(TimeSpan now)
    {
        switch (Phase)
        {
            case ConnectPhase.Disconnected:
                Phase = ConnectPhase.BackingOff;
                return new ConnectAction.StartRetries();
            case ConnectPhase.PassDue when now >= _session.MayCloseOldAt:
                _order.BeginPass();
                return Choose(now);
            case ConnectPhase.Choosing:
            case ConnectPhase.AwaitingTurn when !_turn.IsWaiting:
                return Choose(now);
            case ConnectPhase.PassFailed:
                return new ConnectAction.FailPass();
            default:
                return null;
        }
    }

    /// <summary>Returns when <see cref="Next"/> or <see cref="Watch"/> must run again, or null.</summary>
    public TimeSpan? NextDue(TimeSpan now) => Phase switch
    {
        ConnectPhase.Disconnected or ConnectPhase.Choosing or ConnectPhase.PassFailed => now,
        ConnectPhase.AwaitingTurn when !_turn.IsWaiting => now,
        ConnectPhase.PassDue => _session.MayCloseOldAt,
        _ => Silence.DueAt,
    };

    /// <summary>Checks the current connection or attempt after it was read.</summary>
    public ConnectAction? Watch(IWatchedConnection? connection, bool awaitsResponse, TimeSpan now)
    {
        // An address that several members share can lead to the silent one again, unless a probe has already reached another.
        bool isSuspect = Phase == ConnectPhase.Attempting && _attempt.Probe is null && _order.IsSuspect(_attempt.EndPoint);
        Silence.Observe(connection, awaitsResponse, now, isSuspect);
        if (Silence.Poll(now) is not { } departure)
            return Silence.TakeAddressRequest() ? new ConnectAction.RefreshAddresses() : null;

        _order.MarkSilent(connection!.EndPoint);
        _order.Prefer(departure.To);
        return new ConnectAction.Drop(departure.Reason);
    }

    public void PassIsDue()
    {
        if (Phase == ConnectPhase.BackingOff)
            Phase = ConnectPhase.PassDue;
    }

    /// <summary>Reports that a lookup has ended, with or without new addresses.</summary>
    public void Resolved(ServerAddress server)
    {
        _order.AddAddressesOf(server);
        Phase = ConnectPhase.Choosing;
    }

    /// <param name="afterTls">Whether the attempt cost a server a TLS handshake.</param>
    /// <param name="retry">An address to try next. The attempt then does not count as a failure.</param>
    public void AttemptFailed(bool afterTls, Candidate? retry = null)
    {
        _hasFailedAfterTls |= afterTls;
        _hasFailed |= retry is null;
        Reconnect(retry);
    }

    /// <summary>Reports that <see cref="ConnectAction.FailPass"/> was carried out.</summary>
    public void PassEnded()
    {
        _turn.Release();
        Phase = ConnectPhase.BackingOff;
    }

    /// <summary>Reports that the session is established.</summary>
    public void Succeeded()
    {
        _order.EndOutage();
        _turn.Release();
        _hasFailed = _hasFailedAfterTls = false;
        Phase = ConnectPhase.Connected;
    }

    /// <summary>Reports that the connection or attempt was closed.</summary>
    /// <param name="first">The address to try first, or null.</param>
    public void Reconnect(Candidate? first = null)
    {
        if (first is { } address)
            _order.Prefer(address);
        if (Phase == ConnectPhase.Connected)
            Phase = ConnectPhase.Disconnected;
        else if (Phase == ConnectPhase.Attempting)
            Phase = ConnectPhase.Choosing;
    }

    /// <summary>Counts a pass in progress as failed. The retry pipeline decides when the next one starts.</summary>
    public void AbandonPass()
    {
        _order.EndPass();
        _hasFailed = true;
        if (Phase is ConnectPhase.Choosing or ConnectPhase.AwaitingTurn or ConnectPhase.Resolving or ConnectPhase.Attempting)
            Phase = ConnectPhase.PassFailed;
    }

    public void BeginSwitch() => IsSwitching = true;

    public void EndSwitch() => IsSwitching = false;

    /// <summary>Whether a switch has become an outage: an attempt has failed, or a dead connection would have been detected by now.</summary>
    public bool HasSwitchFailed(TimeSpan now) => IsSwitching && (_hasFailed || _session.ConnectionIsDead(now));

    public void Stop() => _turn.Release();

    private ConnectAction? Choose(TimeSpan now)
    {
        if (_order.HasMore && NeedsTurn && !_turn.TryTake())
        {
            Phase = ConnectPhase.AwaitingTurn;
            return null;
        }

        // The next handshake would close the session that the client presumes lost, which releases that session's locks. Postpone
        // connecting until the code that holds those locks has had time to stop.
        if (now < _session.MayCloseOldAt)
        {
            _order.EndPass();
            Phase = ConnectPhase.PassDue;
            return null;
        }

        if (_order.TakeAddress() is { } address)
        {
            (Phase, _attempt) = (ConnectPhase.Attempting, address);
            return new ConnectAction.Dial(address);
        }

        if (_order.TakeServer() is { } server)
        {
            Phase = ConnectPhase.Resolving;
            return new ConnectAction.LookUp(server);
        }

        Phase = ConnectPhase.PassFailed;
        return new ConnectAction.FailPass();
    }
}
