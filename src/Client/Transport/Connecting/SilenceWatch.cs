namespace Coordination.Client;

/// <summary>
/// Decides when to leave a connection that shows no serving member. Halfway through the time limit, it starts to collect evidence that
/// another connection would do better. It does no I/O, and never changes the session deadline.
/// </summary>
internal sealed class SilenceWatch(ClientSession session, AddressOrder addresses)
{
    private static readonly TimeSpan FirstConnectLimit = TimeSpan.FromMilliseconds(500);

    private IWatchedConnection? _connection;
    private long _progress;
    private bool _lacksQuorum;
    private bool _hasSeveralAddresses;
    private bool _wasFoundAlive;
    private MemberHeartbeat _lastHeartbeat;
    private TimeSpan _connectLimit = FirstConnectLimit;
    private SilenceCheck? _check;
    private TimeSpan? _checkAt;
    private ServingSearch? _search;
    private TimeSpan? _searchAt;
    private HangCheck? _hang;
    private bool _needsAddresses;
    private ReplyPace _pace = new();

    /// <summary>When to call <see cref="Poll"/>, or null if the client is not waiting for the server.</summary>
    public TimeSpan? DueAt => Earlier(Earlier(_checkAt, _searchAt), _hang?.DueAt);

    /// <summary>When the connection last made progress.</summary>
    public TimeSpan ProgressAt { get; private set; }

    /// <summary>Whether the client knows another address than that of the connection.</summary>
    public bool HasAlternatives => _hasSeveralAddresses || addresses.Servers.Count > 1;

    public bool IsProbing => _check is not null || _search is not null || _hang is { HasStarted: true };

    public IEnumerable<Probe> Probes => (_check?.Probes ?? []).Concat(_search?.Probes ?? []).Concat(_hang?.Probes ?? []);

    private bool IsConnecting => _connection?.Stage is ConnectionStage.Connecting or ConnectionStage.Securing or ConnectionStage.Handshaking;

    /// <summary>A server without heartbeats would accept an abandoned handshake when it wakes, and take the session back.</summary>
    private bool MustFinishResume => _connection is { Stage: ConnectionStage.Handshaking } && session.Id != 0 && !_lastHeartbeat.IsKnown;

    private TimeSpan Limit => IsConnecting ? _connectLimit : _lastHeartbeat.Timeout;

    /// <summary>How long to wait before the first probe. That is half of the limit, or up to twice the limit on a link that keeps answering slowly.</summary>
    private TimeSpan Patience => IsConnecting || _lacksQuorum || _pace.Usual < Limit / 2 ? Limit / 2 : Durations.Min(_pace.Usual, 2 * Limit);

    private Candidate Own => new(_connection!.EndPoint, _connection.Host);

    /// <summary>Starts or stops the time limit.</summary>
    /// <param name="isSuspect">Whether an attempt's address may lead to a member that was found silent during this outage.</param>
    public void Observe(IWatchedConnection? connection, bool awaitsResponse, TimeSpan now, bool isSuspect = false)
    {
        MemberHeartbeat heartbeat = default;
        if (connection is { Stage: ConnectionStage.Established })
        {
            heartbeat = connection.Heartbeat;
            _connectLimit = heartbeat.Timeout > 3 * FirstConnectLimit ? heartbeat.Timeout / 3 : FirstConnectLimit;
        }

        if (heartbeat.IsKnown)
            _lastHeartbeat = heartbeat;
        Follow(connection, heartbeat.QuorumLostAt is not null, now);
        _pace.Observe(awaitsResponse || IsConnecting, now);

        bool awaitsMember = awaitsResponse && heartbeat.IsKnown;
        bool awaitsAttempt = IsConnecting && !_wasFoundAlive && !MustFinishResume;
        if (HasAlternatives && (awaitsMember || awaitsAttempt))
            _checkAt ??= now + Patience;
        else
            StopCheck();

        bool mayBeShared = IsConnecting && isSuspect;
        if (_lastHeartbeat.IsKnown && (_lacksQuorum || awaitsMember || mayBeShared))
            _searchAt ??= (heartbeat.QuorumLostAt ?? now) + Patience;
        else
            StopSearch();
    }

    /// <summary>Evaluates the probes. Returns where to go and why, once the client should leave the connection.</summary>
    public (Candidate To, string Reason)? Poll(TimeSpan now)
    {
        if (now >= _checkAt && PollCheck(now) is { } responsive)
            return Leave(responsive, "the server is silent, and another server responds", now);
        if (now >= _searchAt && PollSearch(now) is { } serving)
        {
            string problem = _lacksQuorum ? "the server has lost its quorum" : "the connection is silent";
            return Leave(serving, $"{problem}, and a new connection reaches a serving member", now);
        }

        if (now >= _hang?.DueAt && PollHang(now) is { } other)
            return Leave(other, "the server hangs, and another member serves", now);
        return null;
    }

    /// <summary>Returns true once each time that the other servers' addresses should be looked up again.</summary>
    public bool TakeAddressRequest()
    {
        bool wasNeeded = _needsAddresses;
        _needsAddresses = false;
        return wasNeeded;
    }

    private static TimeSpan? Earlier(TimeSpan? left, TimeSpan? right) => left is { } time ? Durations.Min(time, right) : right;

    private void Follow(IWatchedConnection? connection, bool lacksQuorum, TimeSpan now)
    {
        bool isNew = connection != _connection;
        if (isNew)
        {
            (_connection, _wasFoundAlive) = (connection, false);
            _pace = new();
            _hasSeveralAddresses = connection is not null && addresses.HasSeveralAddresses(connection.Host);
        }
        else if (connection is null || connection.Progress == _progress)
        {
            return;
        }

        _pace.Answered(now);

        // A member without a quorum still sends heartbeats, and at first it also answers pings and reads.
        if (isNew || !(lacksQuorum && _lacksQuorum))
            StopSearch();
        StopCheck();
        (_progress, ProgressAt, _lacksQuorum) = (connection?.Progress ?? 0, now, lacksQuorum);
        _hang = CreateHangCheck(now);
    }

    private HangCheck? CreateHangCheck(TimeSpan now)
    {
        bool isResuming = _connection is { Stage: ConnectionStage.Handshaking } && session.State == SessionState.Suspended;
        if (!isResuming || !HasAlternatives || !_lastHeartbeat.IsKnown)
            return null;

        // A busy event loop looks like a hung one, and another TLS handshake would add to the load. So the member gets as long as the session
        // can afford: half of the time until its deadline.
        TimeSpan limit = (session.Deadline.LostAt - now) / 2;
        return new(Own, addresses, limit > FirstConnectLimit ? limit : FirstConnectLimit, now);
    }

    private Candidate? PollCheck(TimeSpan now)
    {
        _check ??= new(Own, addresses, Limit, _checkAt!.Value);
        _checkAt = now + Probe.PollInterval;
        Candidate? responsive = _check.Poll(now);
        _needsAddresses |= _check.NeedsAddresses;
        if (_check.IsAlive || _check.IsInconclusive)
            (_wasFoundAlive, _check, _checkAt) = (_check.IsAlive, null, now + (Limit / 2));
        return responsive;
    }

    private Candidate? PollSearch(TimeSpan now)
    {
        _needsAddresses |= _search is null && _lacksQuorum;
        _search ??= new(Own, _lacksQuorum, addresses, Limit, Patience, now);
        _searchAt = now + Probe.PollInterval;
        return _search.Poll(now);
    }

    private Candidate? PollHang(TimeSpan now)
    {
        _needsAddresses |= !_hang!.HasStarted;
        Candidate? serving = _hang.Poll(now);
        if (_hang.IsRefuted)
            _hang = null;
        return serving;
    }

    private (Candidate To, string Reason) Leave(Candidate to, string reason, TimeSpan now)
    {
        // Each skip doubles the limit, so that a nearby server that rejects the session cannot keep the client from a distant one.
        if (IsConnecting)
            _connectLimit *= 2;
        Follow(null, lacksQuorum: false, now);
        return (to, reason);
    }

    private void StopCheck() => (_check, _checkAt) = (null, null);

    private void StopSearch() => (_search, _searchAt) = (null, null);
}
