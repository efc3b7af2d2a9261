using Coordination.Protocol;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Client;

/// <summary>A client for Coordination and Apache ZooKeeper servers. It connects on first use and reconnects until it is disposed.</summary>
public sealed partial class CoordinationClient : ICoordinationClient
{
    private readonly CoordinationOptions _options;
    private readonly BackgroundLogger _log;
    private readonly ClientMetrics _metrics;
    private readonly SessionLoop _loop;
    private readonly CallRetry? _retry;
    private readonly EnsembleProbe _probe;
    private readonly ClientLifetime _lifetime;
    private readonly SessionRecovery? _recovery;

    /// <summary>Initializes a new client without connecting it.</summary>
    /// <param name="options">The client options. The client keeps a copy.</param>
    /// <param name="services">Optional dependencies, such as a logger.</param>
    /// <exception cref="FormatException">The connection string is not valid.</exception>
    /// <exception cref="ArgumentException">An option is invalid, or neither a connection string nor an endpoint is set.</exception>
    public CoordinationClient(CoordinationOptions options, CoordinationClientServices? services = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options.Clone();
        if (CoordinationOptionsRules.FirstViolation(_options) is { } violation)
            throw new ArgumentException(OneLine(violation), nameof(options));

        ICoordinationEndpoint? endpoint = _options.ConnectionString.Length == 0 ? services?.Endpoint : null;
        if (_options.ConnectionString.Length == 0 && BuildTool.Current is { } tool)
            endpoint ??= new AbsentEndpoint(tool);
        if (_options.ConnectionString.Length == 0 && endpoint is null)
            throw new ArgumentException(
                "No server is configured. Set ConnectionString, or provide the Endpoint of an embedded server.", nameof(options));

        ClientTime time = services?.Time ?? ClientTime.System;
        _log = new(new OneLineLogger(services?.Logger ?? NullLogger.Instance), time.Timeouts);
        _metrics = new(services?.MeterFactory, services?.Name, _options.DisableMetrics);
        AclSelector access = new(_options.DefaultAccess, services?.ChooseAccess);
        _loop = new(_options, time, services, _log, _metrics);
        _loop.Failures.HostedServer = services?.HostedServer;
        _lifetime = new(this, _options, _loop, access, _metrics, _log) { Endpoint = endpoint };
        CoordinationDiagnostics.SetLogger(this, _log);
        _loop.Renewal?.ReportTo(this);
        _retry = services?.ConfigureCallRetry is { } configure ? new(configure, time.Pauses) : null;
        _probe = new(this, () => endpoint?.ConnectionString ?? _options.ConnectionString, _loop.Tls);
        Quorum = new(_loop, _options.QuorumConfirmationAge);
        _recovery = _options.RecoveryDirectory is null ? null : new(_options, services ?? new(), _loop, _log);
        Session.RootView = new(this, access);
        if (_options.SharedServicesPath is { } shared)
        {
            string chroot = endpoint is null ? ServerList.Parse(_options.ConnectionString, allowUnusualChroot: true).Chroot : "";
            Session.SharedServices = new(new CoordinationClient(this, access.Sharing(shared)), shared, chroot);
        }

        _metrics.Show(_loop);
    }

    /// <summary>Creates a view of another client's session that has no chroot. It closes when its owner does.</summary>
    private CoordinationClient(CoordinationClient owner, AclSelector access)
    {
        (_options, _log, _metrics, _loop) = (owner._options, owner._log, owner._metrics, owner._loop);
        (_retry, _probe, Quorum, _recovery) = (owner._retry, owner._probe, owner.Quorum, owner._recovery);
        _lifetime = new(this, _options, _loop, access, _metrics, _log) { Owner = owner._lifetime };
    }

    /// <inheritdoc/>
    public SessionInfo Session => _loop.Publisher.Session;

    /// <inheritdoc/>
    public IObservable<SessionChange> SessionChanges => _loop.Publisher.Changes;

    /// <inheritdoc/>
    public SharedServices? SharedServices => Session.SharedServices;

    /// <inheritdoc/>
    public int MaxReplySize => _options.MaxReplySize;

    /// <inheritdoc/>
    public int MaxRequestSize => _options.MaxRequestSize;

    /// <summary>Gets the number of guaranteed deletes that are still running in the background.</summary>
    public int PendingGuaranteedDeletes => _metrics.PendingDeletes;

    /// <summary>Whether this client uses the session of another, without its chroot.</summary>
    internal bool IsView => _lifetime.Owner is not null;

    internal SessionLoop Loop => _loop;

    internal ClientTime Time => _loop.Time;

    internal SessionState State => _loop.Publisher.State;

    /// <summary>How long this client has had its session.</summary>
    internal TimeSpan SessionAge => _loop.Publisher.Age;

    internal QuorumChecker Quorum { get; }

    internal string Attempts => _loop.Failures.Describe();

    /// <summary>
    /// The components, if a call can use them at once, without an async state machine. Null if they have not been created yet, the client
    /// is disposed, or the caller must first leave its synchronization context or scheduler.
    /// </summary>
    private ClientComponents? ReadyComponents => LeaveContext.Now().IsCompleted && !_lifetime.IsClosed ? _lifetime.Parts : null;

    /// <summary>Creates a client for a connection string without connecting it.</summary>
    /// <param name="connectionString">The servers and an optional chroot. See <see cref="CoordinationOptions.ConnectionString"/>.</param>
    /// <param name="configure">An optional callback that sets the other options.</param>
    /// <returns>The new client.</returns>
    public static CoordinationClient Create(string connectionString, Action<CoordinationOptions>? configure = null)
    {
        var options = new CoordinationOptions { ConnectionString = connectionString };
        configure?.Invoke(options);
        return new(options);
    }

    /// <inheritdoc/>
    public async ValueTask<SessionInfo> ConnectAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        await OpenAsync(cancellationToken);
        try
        {
            SessionInfo session = await Time.WaitAsync(_loop.Publisher.WhenConnected, _options.ConnectTimeout, cancellationToken);
            if (_recovery is not null)
                await _recovery.EnsureStartedAsync().WaitAsync(cancellationToken);
            return session;
        }
        catch (TimeoutException e)
        {
            throw new ConnectionUnavailableException(
                $"Could not connect to a server within {DurationText.Of(_options.ConnectTimeout)} (ConnectTimeout). {_loop.Failures.Describe()}",
                null, e);
        }
    }

    /// <inheritdoc/>
    public IDisposable HoldSession() => new SessionHold(_loop, SessionDemand.Held);

    /// <inheritdoc/>
    public ISessionReservation ReserveSession() => new SessionReservation(_loop, Quorum);

    /// <summary>
    /// Exports the current session, so that another client can resume it with <see cref="CoordinationClientServices.Resume"/> if this
    /// client terminates without being disposed.
    /// </summary>
    /// <returns>
    /// A ticket, or <see langword="null"/> if there is no session. The ticket is valid for the current session only: subscribe to
    /// <see cref="SessionChanges"/> and export again when the session changes.
    /// </returns>
    /// <remarks>
    /// The session is first erased from <see cref="CoordinationOptions.RecoveryDirectory"/>. If that fails, no ticket is returned.
    /// </remarks>
    public SessionTicket? ExportSession() => Export(_loop.Ticket);

    /// <summary>
    /// Closes this client but keeps its session and ephemeral znodes alive, so that another process can resume the session.
    /// </summary>
    /// <remarks>
    /// This client treats the session as lost, and calls in flight fail. Dispose service registrations, group members and persistent nodes
    /// first, because their znodes would otherwise remain until the session ends. The method waits for locks that are being released, and
    /// up to the session timeout for pending guaranteed deletes.
    /// </remarks>
    /// <returns>
    /// The session ticket, or <see langword="null"/> if there was no session. The session expires unless it is resumed within its timeout.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// A lock, lease or leadership term is held or awaited, <see cref="HoldSession"/> is in effect, or the servers are not accepting a
    /// guaranteed delete (for example, because their disks are full). The client remains usable.
    /// </exception>
    public async ValueTask<SessionTicket?> DetachAsync()
    {
        await LeaveContext.Now();
        if (_lifetime.Parts is { } parts && Session.Id != 0)
        {
            // Finish pending deletes, or the znode of a released lock would outlive the detach. Then wait for released locks to dispose
            // their HoldSession objects, which they do after their deletes. Then finish deletes again, because a canceled lock waiter stops
            // holding the session while its delete is still running.
            await parts.Deletes.FinishAsync();
            await _loop.WaitForReleasedHoldsAsync();
            await parts.Deletes.FinishAsync();
        }

        SessionTicket? ticket = Export(await _loop.DetachAsync());
        await DisposeAsync();
        return ticket;
    }

    /// <summary>Closes the session gracefully and waits up to two seconds for it to close.</summary>
    /// <remarks>Before that, it spends up to about a second on deleting the empty lock parents that this client created.</remarks>
    /// <returns>A task that completes when the client is closed.</returns>
    public async ValueTask DisposeAsync()
    {
        if (_lifetime.Owner is not null)
            return;

        await LeaveContext.Now();
        if (_lifetime.Parts is { } parts)
            await parts.Sweeper.SweepBeforeCloseAsync();
        Dispose();
        await ReleaseKeysAtEndAsync();
        if (_recovery is not null)
            await _recovery.FinishAsync();
        await _log.WrittenAsync();
    }

    /// <summary>Starts closing the session gracefully and returns immediately.</summary>
    /// <remarks>If the client is connected, the exit of the process waits up to two seconds for the session to close.</remarks>
    public void Dispose()
    {
        if (_lifetime.Owner is not null || !_lifetime.TryClose())
            return;

        Session.RootView?._lifetime.TryClose();
        SharedServices?.View._lifetime.TryClose();
        _loop.BeginClose();
        _metrics.Dispose();
        if (_loop.Tls is not null)
            _ = ReleaseKeysAtEndAsync();
    }

    /// <summary>
    /// Runs a call outside the caller's context once the servers are known, and retries it if that is safe and configured.
    /// </summary>
    internal async ValueTask<TResult> CallAsync<TArguments, TResult>(
        Func<ClientComponents, TArguments, CancellationToken, ValueTask<TResult>> call, TArguments arguments, CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        ClientComponents parts = await OpenAsync(cancellationToken);
        return await (_retry is null
            ? call(parts, arguments, cancellationToken)
            : _retry.RunAsync(call, parts, arguments, cancellationToken));
    }

    private async Task ReleaseKeysAtEndAsync()
    {
        await LeaveContext.Now();
        await _loop.Ended;
        _loop.Tls?.Certificate?.Keys.Release();
    }

    private SessionTicket? Export(SessionTicket? ticket) => ticket is null || _recovery is null ? ticket : _recovery.Export(ticket);

    private ValueTask<ClientComponents> OpenAsync(CancellationToken cancellationToken) => _lifetime.OpenAsync(cancellationToken);
}
