using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Carries out the <see cref="ConnectPlan"/>: DNS, TCP, TLS and probes. The caller receives each open connection from <see cref="Step"/> and
/// reports how its session handshake ended. Requires the I/O lock.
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
    private readonly ProbeSockets _probes;
    private Lookup? _lookup;
    private bool _isOutageLogged;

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
        Plan = new(session, new(options, wake.Wake), _hosts.LastGood, Random.Shared);
        Tls = TlsSettings.Of(options.Tls, services?.ConfigureTls);
        Renewal = Tls?.Certificate is { } file ? new(Tls, file, inbox, time, log) : null;
        Trial = Tls?.Certificate is null ? null : new(Tls, time.Timeouts);
        _timers = new(time.PauseClock, wake.Wake);
        _retry = new(services?.ConfigureRetry, _timers, Failures, inbox, ioLock, Plan.PassIsDue);
        _probes = new(Tls is not null, options.MaxReplySize);
        ReadWriteSearch = new(_hosts, Tls, _timers, time.Timeouts == time.Pauses ? _timers : time.Timeouts, inbox);
    }

    public ConnectPlan Plan { get; }

    public ConnectFailures Failures { get; } = new();

    public ReadWriteSearch ReadWriteSearch { get; }

    public TlsSettings? Tls { get; }

    public CertificateRenewal? Renewal { get; }

    public CertificateTrial? Trial { get; }

    /// <summary>The connection that is being opened.</summary>
    public ServerConnection? Attempt { get; private set; }

    /// <summary>The time limit for each handshake on a connection.</summary>
    public TimeSpan HandshakeTimeout => Limit(_session.Timeout / 3, MinHandshakeTimeout);

    // Limit the time per server, so that trying all servers takes well under the session timeout even if none responds.
    private TimeSpan ServerTimeout => Limit(_session.Timeout / (3 * Plan.Servers.Count), MinServerTimeout);

    public void RunTimers() => _timers.RunDue();

    /// <summary>Carries out the plan's next actions, advances the current attempt, and checks its time limit.</summary>
    /// <returns>A connection that is ready for the session handshake and now belongs to the caller, or null.</returns>
    public ServerConnection? Step(TimeSpan now)
    {
        if (_lookup is { } lookup && now >= lookup.Deadline)
            EndLookup(lookup, "the DNS lookup timed out");
        while (Plan.Next(now) is { } action)
        {
            Run(action, now);

            // The retry pipeline may start the next pass at once, and deadlines are checked only between steps.
            if (action is ConnectAction.FailPass)
                break;
        }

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

    /// <summary>Lets the plan check a connection after it was read, and runs the plan's probes.</summary>
    /// <returns>Why the caller must drop an established connection, or null. An attempt to connect times out instead.</returns>
    public string? Watch(ServerConnection? connection, bool awaitsResponse, TimeSpan now)
    {
        if (now >= Plan.Silence.DueAt)
            _probes.Poll();
        ConnectAction? action = Plan.Watch(connection, awaitsResponse, now);
        if (Plan.HasProbes || !_probes.IsEmpty)
            _probes.Keep([.. Plan.Probes]);
        if (action is not ConnectAction.Drop drop)
        {
            Run(action, now);
            return null;
        }

        connection!.TimeOut(now);
        return connection.Stage == ConnectionStage.Established ? drop.Reason : null;
    }

    /// <summary>Returns the time when <see cref="Step"/> must next run or a timer fires, capped at <paramref name="limit"/>.</summary>
    public TimeSpan NextDue(TimeSpan now, TimeSpan limit)
    {
        TimeSpan next = Durations.Min(Durations.Min(limit, Plan.NextDue(now)), Attempt?.StageDeadline ?? _lookup?.Deadline);
        return _timers.NextDue is { } timer ? Durations.Min(next, _time.FromPauseClock(timer)) : next;
    }

    /// <summary>Stops trying servers, because the session is established.</summary>
    public void Succeeded(ServerConnection connection)
    {
        Renewal?.Connected(connection);
        _isOutageLogged = false;
        Plan.Succeeded();
        _retry.PassEnded(null);
    }

    /// <summary>Records why a connection could not be used.</summary>
    public void Failed(ServerConnection connection, string reason, TimeSpan now)
    {
        // A timeout counts too, because a server may delay its rejection for longer than the client waits.
        bool afterTls = Tls is not null && connection.Stage == ConnectionStage.Handshaking;
        ClientCertificate? suspect = now < connection.StageDeadline ? connection.Certificate : null;
        if (suspect is not null && Renewal!.IsUnproven(suspect))
        {
            // The server may have rejected the new certificate, so try it again with the one that worked before.
            Plan.AttemptFailed(afterTls, retry: new(connection.EndPoint, connection.Host) { Certificate = Tls!.Certificate!.Accepted });
            return;
        }

        if (suspect is not null && connection is { Stage: ConnectionStage.Handshaking, Failure.Length: > 0 })
        {
            Trial!.Suspect(connection);
            Failures.Advise(Renewal!.AdviceFor(suspect));
        }

        Failures.Add(connection.EndPoint.ToString(), reason);
        Plan.AttemptFailed(afterTls);
    }

    /// <summary>Counts the current pass as failed, whatever its state. The retry pipeline decides when the next one starts.</summary>
    public void AbandonPass(string reason)
    {
        TakeAttempt()?.Dispose();
        _lookup = null;
        Failures.Add("client", reason);
        Plan.AbandonPass();
    }

    public void Stop()
    {
        Plan.Stop();
        TakeAttempt()?.Dispose();
        _retry.Stop(_log.TokenCallbackFailed);
        Renewal?.Stop();
        ReadWriteSearch.Stop();
        _probes.Keep([]);
    }

    private void Run(ConnectAction? action, TimeSpan now)
    {
        switch (action)
        {
            case ConnectAction.StartRetries:
                _retry.Start();
                break;
            case ConnectAction.LookUp lookUp:
                BeginLookup(lookUp.Server, now);
                break;
            case ConnectAction.Dial dial:
                Dial(dial.Address, now);
                break;
            case ConnectAction.FailPass:
                FailPass();
                break;
            case ConnectAction.RefreshAddresses:
                foreach (ServerAddress server in Plan.Servers.Servers)
                    _hosts.Refresh(server.Host, static _ => { });
                break;
        }
    }

    private void FailPass()
    {
        _session.SearchFailed();
        string tried = Failures.Describe();
        if (!_isOutageLogged)
            _log.Unreachable(tried);
        _isOutageLogged = true;
        Plan.PassEnded();
        _retry.PassEnded(new ConnectionUnavailableException(tried));
    }

    private void Dial(Candidate address, TimeSpan now)
    {
        if (address.Probe is { } probe && _probes.Take(probe) is { } open)
        {
            Attempt = open;
            open.Enter(ConnectionStage.Connecting, now + ServerTimeout);
            return;
        }

        Attempt = new(address.EndPoint, address.Host, _options.MaxReplySize, now + ServerTimeout) { Certificate = address.Certificate };
        if (!Attempt.BeginConnect())
            Abandon(Attempt, Attempt.Failure, now);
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
        if (failure is not null)
            Failures.Add(lookup.Server.ToString(), failure);
        Plan.Resolved(lookup.Server);
    }

    // The TLS handshake has its own thread, because it reads certificate files and calls the application.
    private void BeginTls(ServerConnection connection, TlsSettings settings, TimeSpan now)
    {
        bool hasSession = Plan.HasSession;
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
