using System.Net;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Opens connections: DNS, TCP and TLS. A <i>pass</i> tries every address of every server once. The caller receives each open connection from
/// <see cref="Step"/> and reports how its session handshake ended. Requires the I/O lock.
/// </summary>
internal sealed class Connector
{
    private static readonly TimeSpan MinServerTimeout = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MinHandshakeTimeout = TimeSpan.FromSeconds(1);

    private readonly CoordinationOptions _options;
    private readonly ClientSession _session;
    private readonly RequestInbox _inbox;
    private readonly ClientTime _time;
    private readonly ILogger _log;
    private readonly HostAddresses _hosts;
    private readonly LoopTimeProvider _timers;
    private readonly ReconnectPipeline _retry;
    private readonly RetryTurn _turn;
    private readonly ConnectPass _pass = new();
    private Lookup? _lookup;
    private bool _isOutageLogged;
    private bool _hasFailedAfterTls;

    public Connector(
        CoordinationOptions options,
        CoordinationClientServices? services,
        ClientSession session,
        RequestInbox inbox,
        Lock ioLock,
        WakeUp wake,
        ClientTime time,
        ILogger log)
    {
        (_options, _session, _inbox, _time, _log) = (options, session, inbox, time, log);
        _hosts = new(services?.Resolver ?? HostResolver.Default);
        Tls = TlsSettings.Of(options.Tls, services?.ConfigureTls);
        Renewal = Tls?.Certificate is { } file ? new(Tls, file, inbox, time, log) : null;
        _timers = new(time.PauseClock, wake.Wake);
        _retry = new(services?.ConfigureRetry, _timers, Failures, inbox, ioLock);
        _turn = new(options, wake.Wake);
        ReadWriteSearch = new(_hosts, Tls, _timers, time.Timeouts == time.Pauses ? _timers : time.Timeouts, inbox);
        Silence = new(this, session, _hosts);
    }

    /// <summary>The servers to try. Set this before the I/O thread starts.</summary>
    public ServerList Servers { get; set; } = null!;

    public ConnectFailures Failures { get; } = new();

    public ReadWriteSearch ReadWriteSearch { get; }

    public SilenceMonitor Silence { get; }

    public TlsSettings? Tls { get; }

    public CertificateRenewal? Renewal { get; }

    /// <summary>The connection that is being opened.</summary>
    public ServerConnection? Attempt { get; private set; }

    /// <summary>The time limit for each handshake on a connection.</summary>
    public TimeSpan HandshakeTimeout => Limit(_session.Timeout / 3, MinHandshakeTimeout);

    // Limit the time per server, so that trying all servers takes well under the session timeout even if none responds.
    private TimeSpan ServerTimeout => Limit(_session.Timeout / (3 * Servers.Count), MinServerTimeout);

    private bool HasSession => _session.State is SessionState.Connected or SessionState.Suspended;

    // A client with a session never waits, because it could lose its locks.
    private bool NeedsTurn => _hasFailedAfterTls && !HasSession;

    private bool CanResumePass => _pass.IsPaused && !_turn.IsWaiting;

    /// <summary>Starts trying the servers, pass after pass, until <see cref="Succeeded"/> is called.</summary>
    public void Reconnect() => _retry.Start();

    public void RunTimers() => _timers.RunDue();

    /// <summary>Starts or ends a pass, advances the current attempt, and checks its time limit.</summary>
    /// <returns>A connection that is ready for the session handshake and now belongs to the caller, or null.</returns>
    public ServerConnection? Step(TimeSpan now)
    {
        if (_pass.HasFailed)
            EndFailedPass();
        if (_retry.IsPassRequested && now >= _session.MayCloseOldAt)
        {
            _retry.PassStarted();
            _pass.ServersLeft = Servers.Count;
            Servers.BeginSearch();
            TryNext(now);
        }

        if (CanResumePass)
            TryNext(now);
        if (_lookup is { } lookup && now >= lookup.Deadline)
            EndLookup(lookup, "the DNS lookup timed out");
        if (Attempt is { Stage: ConnectionStage.Connecting } connecting && connecting.EndConnect(out _) is { } isConnected)
        {
            if (!isConnected)
                Abandon(connecting, connecting.Failure, now);
            else if (Tls is not null)
                BeginTls(connecting, Tls, now);
            else
                return TakeAttempt();
        }

        if (Attempt is { Tls: not null })
            return TakeAttempt();
        if (Attempt is { } slow && now >= slow.StageDeadline)
            Abandon(slow, slow.Stage == ConnectionStage.Connecting ? "the connection attempt timed out" : "the TLS handshake timed out", now);
        return null;
    }

    /// <summary>Returns the time when <see cref="Step"/> must next run or a timer fires, capped at <paramref name="limit"/>.</summary>
    public TimeSpan NextDue(TimeSpan now, TimeSpan limit)
    {
        if (_pass.HasFailed || CanResumePass)
            return now;

        TimeSpan next = Durations.Min(Durations.Min(limit, Silence.NextDue(now)), Attempt?.StageDeadline ?? _lookup?.Deadline);
        if (_timers.NextDue is { } timer)
            next = Durations.Min(next, _time.FromPauseClock(timer));
        return _retry.IsPassRequested ? Durations.Min(next, _session.MayCloseOldAt) : next;
    }

    /// <summary>Stops trying servers, because the session is established.</summary>
    public void Succeeded(ServerConnection connection)
    {
        Renewal?.Connected(connection);
        _pass.Candidates.Clear();
        _isOutageLogged = false;
        _hasFailedAfterTls = false;
        _turn.Release();
        _retry.PassEnded(null);
    }

    /// <summary>Records why a connection could not be used, and continues with the next address.</summary>
    public void Failed(ServerConnection connection, string reason, TimeSpan now)
    {
        // A timeout counts too, because a server may delay its rejection for longer than the client waits.
        _hasFailedAfterTls |= Tls is not null && connection.Stage == ConnectionStage.Handshaking;
        ClientCertificate? suspect = now < connection.StageDeadline ? connection.Certificate : null;
        if (suspect is not null && Renewal!.IsUnproven(suspect))
        {
            // The server may have rejected the new certificate, so try it again with the one that worked before.
            _pass.Candidates.Insert(0, (connection.EndPoint, connection.Host, Tls!.Certificate!.Accepted));
        }
        else
        {
            if (suspect is not null && connection is { Stage: ConnectionStage.Handshaking, Failure.Length: > 0 })
                Failures.Advise(Renewal!.AdviceFor(suspect));
            Failures.Add(connection.EndPoint.ToString(), reason);
        }

        TryNext(now);
    }

    /// <summary>Connects again, starting with the address of an earlier connection.</summary>
    public void Redial(ServerConnection connection, TimeSpan now)
    {
        _pass.Candidates.Insert(0, (connection.EndPoint, connection.Host, null));
        if (_retry.AwaitsResult)
            TryNext(now);
        else
            Reconnect();
    }

    /// <summary>Makes this the next address to try.</summary>
    public void Prefer(IPEndPoint endPoint, string host)
    {
        _pass.Candidates.RemoveAll(candidate => candidate.EndPoint.Equals(endPoint));
        _pass.Candidates.Insert(0, (endPoint, host, null));
    }

    /// <summary>Counts the current pass as failed, whatever its state. The retry pipeline decides when the next one starts.</summary>
    /// <returns>False if the client is not trying to connect.</returns>
    public bool TryAbandonPass(string reason)
    {
        if (!_retry.IsRunning)
            return false;

        TakeAttempt()?.Dispose();
        _lookup = null;
        _pass.IsPaused = false;
        _pass.Candidates.Clear();
        Failures.Add("client", reason);
        _pass.HasFailed = _retry.AwaitsResult && !_retry.IsPassRequested;
        return true;
    }

    public void Stop()
    {
        _turn.Release();
        TakeAttempt()?.Dispose();
        _retry.Stop();
        Renewal?.Stop();
        ReadWriteSearch.Stop();
        Silence.Reset();
    }

    private void EndFailedPass()
    {
        _pass.HasFailed = false;
        _turn.Release();
        _session.SearchFailed();
        string tried = Failures.Describe();
        if (!_isOutageLogged)
            _log.Unreachable(tried);
        _isOutageLogged = true;
        _retry.PassEnded(new ConnectionUnavailableException(tried));
    }

    private void TryNext(TimeSpan now)
    {
        _pass.IsPaused = _pass.HasAttemptsLeft && NeedsTurn && !_turn.TryTake();
        if (_pass.IsPaused)
            return;

        // The next handshake would close the session that the client presumes lost, which releases that session's locks. Postpone
        // connecting until the code that holds those locks has had time to stop.
        if (now < _session.MayCloseOldAt)
        {
            _pass.Candidates.Clear();
            _retry.RequestPass();
            return;
        }

        while (_pass.Candidates is [var (endPoint, host, certificate), ..])
        {
            _pass.Candidates.RemoveAt(0);
            var connection = new ServerConnection(endPoint, host, _options.MaxReplySize, now + ServerTimeout) { Certificate = certificate };
            if (connection.BeginConnect())
            {
                Attempt = connection;
                return;
            }

            Failures.Add(endPoint.ToString(), connection.Failure);
            connection.Dispose();
        }

        if (_pass.ServersLeft-- > 0)
            BeginLookup(Servers.Next(), now);
        else
            _pass.HasFailed = true;
    }

    private void BeginLookup(ServerAddress server, TimeSpan now)
    {
        var lookup = new Lookup(server, now + _hosts.WaitFor(server.Host, ServerTimeout));
        _lookup = lookup;
        int ioThread = Environment.CurrentManagedThreadId;
        _hosts.Refresh(server.Host, failure =>
        {
            if (Environment.CurrentManagedThreadId == ioThread)
                EndLookup(lookup, failure);
            else
                _inbox.TryPost(() => EndLookup(lookup, failure));
        });
    }

    private void EndLookup(Lookup lookup, string? failure)
    {
        if (!ReferenceEquals(lookup, _lookup))
            return;

        _lookup = null;
        IPAddress[] addresses = [.. _hosts.LastGood(lookup.Server.Host)];
        Random.Shared.Shuffle(addresses);
        foreach (IPAddress address in addresses)
            _pass.Candidates.Add((new(address, lookup.Server.Port), lookup.Server.Host, null));
        if (failure is not null)
            Failures.Add(lookup.Server.ToString(), failure);
        TryNext(_time.Clock.Now);
    }

    // The TLS handshake has its own thread, because it reads certificate files and calls the application.
    private void BeginTls(ServerConnection connection, TlsSettings settings, TimeSpan now)
    {
        bool hasSession = HasSession;
        connection.Enter(ConnectionStage.Securing, now + HandshakeTimeout);
        if (!HelperThread.TryStart("coordination tls", Handshake, out string? noThread))
            Abandon(connection, "TLS: " + noThread, now);

        void Handshake()
        {
            TlsChannel? channel = null;
            string failure = "";
            try
            {
                connection.Certificate ??= settings.Certificate?.ReadOrKeep(hasSession);
                channel = TlsChannel.Open(connection.Socket, settings.For(connection.Host, connection.Certificate));
            }
            catch (Exception e)
            {
                // The application's callbacks can throw any exception. Treat it as a failure of this server only.
                failure = "TLS: " + (e.InnerException is { } inner ? $"{e.Message} {inner.Message}" : e.Message);
            }

            if (!_inbox.TryPost(() => EndTls(connection, channel, failure)))
                channel?.Dispose();
        }
    }

    private void EndTls(ServerConnection connection, TlsChannel? channel, string failure)
    {
        if (connection != Attempt)
            channel?.Dispose();
        else if (channel is null)
            Abandon(connection, failure, _time.Clock.Now);
        else
            connection.Tls = channel;
    }

    private void Abandon(ServerConnection attempt, string reason, TimeSpan now)
    {
        Attempt = null;
        attempt.Dispose();
        Failed(attempt, reason, now);
    }

    private ServerConnection? TakeAttempt()
    {
        ServerConnection? attempt = Attempt;
        Attempt = null;
        return attempt;
    }

    private TimeSpan Limit(TimeSpan share, TimeSpan minimum) => Durations.Min(share > minimum ? share : minimum, _options.ConnectTimeout);

    private sealed record Lookup(ServerAddress Server, TimeSpan Deadline);
}
