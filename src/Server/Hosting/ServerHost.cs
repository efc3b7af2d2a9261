using System.Diagnostics.Metrics;
using System.Net;
using Coordination.Server.Admin;
using Coordination.Server.Configuration;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Threading;
using Microsoft.Extensions.Logging;

namespace Coordination.Server.Hosting;

/// <summary>The composition root, which builds and owns the parts of one running server.</summary>
internal sealed class ServerHost : IAsyncDisposable
{
    private readonly TimeProvider _time;
    private readonly bool _usesManualTime;
    private readonly ServerMetrics _metrics;
    private readonly ServerLog _log;
    private readonly AuditLog? _audit;
    private readonly StorageEngine _storage;
    private readonly Member? _member;
    private readonly ReplicaLoop _loop;
    private readonly ServerListeners _listeners;
    private readonly Lock _gate = new();
    private bool _isRunning;
    private Task? _end;

    private ServerHost(CoordinationServerOptions options, ServerEnvironment environment, AuditLog? audit, CancellationToken cancellationToken)
    {
        (_audit, _time) = (audit, environment.Time);
        StoppableDisk disk = new(environment.Disk, cancellationToken);
        MonotonicClock clock = new(_time, environment.UsesManualTime);
        _usesManualTime = clock.IsManual;
        RecentProblems problems = new(environment.Loggers.CreateLogger("Coordination.Server"), clock);
        _log = new ServerLog(problems, clock);
        _log.Prepare();
        StorageOptions storage = ComponentOptions.Storage(options) with { History = ComponentOptions.History(options, clock, _log) };
        ExpectedData.Require(disk, storage, options);
        EnsembleResolver.Apply(options, disk, _log.Configuration);
        TlsCertificates? certificates = options.Tls.IsOn ? new(options.Tls.WithSuperUserOf(options.Security), _log, environment.Time) : null;
        FormerVotersGuard guard = new(options, disk, environment, _log.Configuration);
        _member = Member.Open(options, disk, storage, guard, _log, environment with { StatusChanged = problems.OnStatusChanged + environment.StatusChanged });
        _storage = _member?.Store.Engine ?? ExpectedData.Open(disk, storage, options, guard.AdmitStandalone);

        _metrics = new ServerMetrics(environment.Meters);
        PollingThread? poll = null;
        try
        {
            Replica replica = _member is null
                ? ReplicaRecovery.Run(_storage, options, clock, _log, _metrics)
                : ReplicaRecovery.Run(_member.Store, (disk, storage), _member.Settings, found => MembershipFor(found, guard), options, clock, _log, _metrics);
            ExpectedData.Confirm(disk, storage);
            disk.Started();

            poll = UsesPolling(options) ? new PollingThread(SleepingClock(clock), options.SpinOf(_member is not null)) : null;
            CommandContext context = new(replica, _storage, options, _metrics, clock, _log.Mask) { Problems = problems, PeerCheck = _member?.Check };
            _loop = new ReplicaLoop(replica, new ReplicaLoopDependencies
            {
                Storage = _storage,
                Clock = clock,
                Log = _log,
                Audit = audit,
                Sessions = new SessionLog(environment.Loggers.CreateLogger("Coordination.Server")),
                Metrics = _metrics,
                Commands = new FourLetterCommands(options.FourLetterWords, context),
                Limits = ComponentOptions.Traffic(options).Within(options.MemoryBudget) with { HeartbeatTimeout = _member?.Settings.HeartbeatTimeout ?? 0 },
                NextRandom = environment.NextRandom,
                Runner = RunnerOf(poll, clock, isMember: _member is not null),
                Sync = options.Sync,
                SlowSync = options.SlowSyncThreshold,
                Purge = options.PurgeOldFiles,
                Reserve = new DiskReserve(environment.Disk, ComponentOptions.Storage(options), options.DiskReserve),
                ReserveCheckInterval = options.DiskReserveCheckInterval,
                Member = _member?.CreateDependencies(poll),
            });
            Context = context;
            Backups = new BackupService(_loop, disk, storage, options, _time);
            Status = new StatusSource(_loop, context);
            Http = options.Admin.IsOn || options.Prometheus.IsOn ? new HttpEndpoints(context, _loop, Status, Backups, _log, _time) : null;
            _listeners = new ServerListeners(options, environment, certificates, _loop, poll);
            (context.Handshakes, context.ClientCertificates) = (_listeners.Handshakes, _listeners.Usage);
            context.Certificates = [("client", certificates), ("quorum", _member?.Certificates), ("admin", Http?.Certificates)];
        }
        catch
        {
            // Once the event loop exists, it owns the polling thread and disposes it.
            if (_loop is not null)
                _loop.Dispose();
            else
                poll?.Dispose();

            _storage.Dispose();
            _metrics.Close();
            throw;
        }
    }

    /// <summary>The plain-text client address, or the TLS address if there is no plain-text port.</summary>
    public IPEndPoint Endpoint => Context.Endpoint ?? Context.SecureEndpoint ?? throw new InvalidOperationException(
        "The server is not listening yet.");

    public IPEndPoint? SecureEndpoint => Context.SecureEndpoint;

    /// <summary>Completes with the cause when the server has failed and no longer acknowledges writes.</summary>
    public Task<Exception> Faulted => _loop.Faulted;

    public long EndedConnections => _listeners.EndedConnections;

    public IBackupService Backups { get; }

    public StatusSource Status { get; }

    /// <summary>The AdminServer and the Prometheus endpoint, or null if both are off.</summary>
    public HttpEndpoints? Http { get; }

    private CommandContext Context { get; }

    /// <summary>Recovers the data from disk and starts listening.</summary>
    /// <exception cref="ServerConfigurationException">The options are invalid.</exception>
    /// <exception cref="StorageException">The data directory cannot be used.</exception>
    /// <exception cref="OperationCanceledException">The start was cancelled, and all resources are released.</exception>
    public static async Task<ServerHost> StartAsync(
        CoordinationServerOptions options, ServerEnvironment environment, CancellationToken cancellationToken)
    {
        if (!environment.OptionsAreValid)
            options.Validate();

        AuditLog? audit = AuditLog.Open(options, environment.Loggers);
        ServerHost? host = null;
        try
        {
            // Recovery takes time in proportion to the data, so it must not block the caller.
            host = await Task.Run(() => new ServerHost(options, environment, audit, cancellationToken), cancellationToken);
            await host.ListenAsync(options, environment.Watchdog, cancellationToken);
            audit?.ServerStarted(succeeded: true);
            return host;
        }
        catch
        {
            if (host is not null)
                await host.DisposeAsync();
            audit?.ServerStarted(succeeded: false);
            throw;
        }
    }

    /// <summary>Runs a function on the event loop, the only place where it is safe to access the <see cref="Replica"/>.</summary>
    public Task<T> CallAsync<T>(Func<Replica, ClientTraffic, T> call) => _loop.CallAsync(call);

    /// <exception cref="InvalidOperationException">The server has stopped or failed.</exception>
    public Task<T> QueryAsync<T>(Func<CommandContext, T> ask) => _loop.CallAsync((_, _) => ask(Context));

    public Task<TransferOutcome> TransferLeadershipAsync(long successor) => _loop.TransferLeadershipAsync(successor, Timeout.InfiniteTimeSpan, _time);

    /// <summary>Completes the requests already received, closes all connections and releases the data directory.</summary>
    /// <remarks>A second call, or a call after a kill, waits for the shutdown in progress.</remarks>
    public Task StopAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
            return _end ??= Task.Run(() => StopOnceAsync(cancellationToken), CancellationToken.None);
    }

    private async Task StopOnceAsync(CancellationToken cancellationToken)
    {
        long start = _time.GetTimestamp();
        Http?.BeginStop();
        if (_isRunning)
            await StopLoopAsync(cancellationToken);
        try
        {
            await StopConnectionsAsync(TimeSpan.FromSeconds(1));
        }
        finally
        {
            // Release the data directory even if a listener failed to stop, so that another server can use it.
            _loop.Dispose();
            if (Faulted.IsCompleted)
                _storage.Dispose();
            else
                _storage.Close();
            StatusMeter.Remove(_metrics);
            _metrics.Close();
        }

        _audit?.ServerStopped();
        _log.Stopped(_time.GetElapsedTime(start));
    }

    /// <summary>Stops like a killed process, without further replies or writes.</summary>
    public Task KillAsync()
    {
        lock (_gate)
            return _end ??= Task.Run(KillOnceAsync);
    }

    private async Task KillOnceAsync()
    {
        _loop.Kill();
        await Faulted;
        try
        {
            await StopConnectionsAsync(TimeSpan.Zero);
        }
        finally
        {
            _loop.Dispose();
            _storage.Dispose();
            StatusMeter.Remove(_metrics);
            _metrics.Close();
            _log.Flush();
        }
    }

    /// <summary>
    /// Stops the event loop gracefully. The wait is limited in two cases where it might never end: an ensemble member without a quorum
    /// cannot complete its requests, and a clock that a test controls never times out a stalled client.
    /// </summary>
    private async Task StopLoopAsync(CancellationToken cancellationToken)
    {
        // Clients leave before a leadership transfer, because a transfer that fails could leave their writes unanswered.
        using (TimeLimit notice = new(Context.Options.StopNoticeTimeout, TimeProvider.System, cancellationToken))
            await _loop.AnnounceStopAsync(notice.Token);

        if (_member is null && !_usesManualTime)
        {
            await _loop.StopAsync(cancellationToken);
            return;
        }

        if (_member is not null)
            await _member.TransferLeadershipAsync(_loop);
        using TimeLimit limit = new(Member.StopTimeout, TimeProvider.System, cancellationToken);
        await _loop.StopAsync(limit.Token);
    }

    private async Task StopConnectionsAsync(TimeSpan timeout)
    {
        try
        {
            await Task.WhenAll(_listeners.StopAsync(timeout), Http?.StopAsync(timeout) ?? Task.CompletedTask);
        }
        finally
        {
            if (_member is not null)
                await _member.DisposeAsync();
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => await StopAsync(CancellationToken.None).ConfigureAwait(false);

    private static bool UsesPolling(CoordinationServerOptions options) =>
        options.Transport == TransportKind.Polling && NativeLinux.IsEnabled;

    /// <summary>Returns the clock for timed waits, which must advance in real time even if the server's clock is manual.</summary>
    private static MonotonicClock SleepingClock(MonotonicClock clock) => clock.IsManual ? MonotonicClock.Real : clock;

    private static ILoopRunner RunnerOf(ILoopRunner? poll, MonotonicClock clock, bool isMember)
    {
        ILoopRunner runner = poll
            ?? (isMember ? new DedicatedThreadRunner(SleepingClock(clock)) : (ILoopRunner)new PostingThreadRunner(SleepingClock(clock)));
        return clock.IsManual ? new ManualTimeRunner(runner, clock, isMember) : runner;
    }

    private EnsembleMembership MembershipFor(RecoveredMember found, FormerVotersGuard guard)
    {
        EnsembleMembership membership = _member!.MembershipFor(found, guard);
        OneVoter.Report(_member.Members, ReconfigOperation.ReadFromTree(found.State.Tree), _log);
        return membership;
    }

    private async Task ListenAsync(CoordinationServerOptions options, Watchdog? watchdog, CancellationToken cancellationToken)
    {
        foreach (string warning in options.Warnings.Concat(IsolationWarnings.For(options)))
            _log.Configuration(warning);
        if (!options.ForceSync)
            _log.NoSync();
        foreach (string word in FourLetterCommands.Unknown(options.FourLetterWords))
            _log.Configuration($"4lw.commands.whitelist: '{word}' is not a known four-letter command");
        if (options.Security.SkipAccessLists)
            _log.AccessListsSkipped();
        if (_member is not null)
            await _member.StartAsync(_loop, options, Context.Passwords, cancellationToken);
        _isRunning = true;
        _loop.Start();
        watchdog?.Watch(_loop);
        StatusMeter.Add(_metrics, Status);
        (Context.Endpoint, Context.SecureEndpoint) = await _listeners.StartAsync(cancellationToken);
        if (Http is not null)
            await Http.StartAsync(cancellationToken);
        _log.Started(Endpoint, Path.GetFullPath(options.DataDirectory), $"0x{_storage.Last.Value:x}");
        if (SecureEndpoint is { } secure)
            _log.Secured(secure);
    }
}
