using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;
using Coordination.Server.Network.PeerChecks;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Sessions;
using Coordination.Server.Storage;

namespace Coordination.Server.Hosting;

/// <summary>
/// The parts that only an ensemble member has: its epochs on disk, its ports and its election connections. <see cref="ServerHost"/> starts
/// and stops them.
/// </summary>
internal sealed class Member : IAsyncDisposable
{
    /// <summary>How long a stopping member waits for the other members, for example to take over leadership.</summary>
    public static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The lower bound of <see cref="ZabOptions.ElectionTimeout"/>, in milliseconds.</summary>
    private const int MinElectionTimeout = 2000;

    private readonly EnsembleOptions _options;
    private readonly TimeSpan _tick;
    private readonly TimeProvider _time;
    private readonly int _maxData;
    private readonly ServerLog _log;
    private readonly LinkGate _gate;
    private readonly Action<PeerStatus, bool>? _statusChanged;
    private readonly OwnAddresses _addresses;
    private readonly PeerSecurity _security;
    private readonly Elections _elections;
    private readonly IConfigurationStore? _configurations;
    private readonly ClientPortChanges _clientPorts;
    private QuorumConfiguration? _proposed;
    private MemberPorts? _ports;
    private ReplicaLoop? _loop;

    private Member(
        CoordinationServerOptions options, QuorumConfiguration members, MemberStore store, IConfigurationStore? configurations, DiskReserve reserve,
        PeerSecurity security, ServerLog log, ServerEnvironment environment)
    {
        _configurations = configurations;
        _security = security;
        _options = options.Ensemble;
        _tick = options.TickTime;
        _time = environment.Time;

        // A request forwarded to the leader includes its client's auth identities, which can be larger than the transaction size limit.
        _maxData = Math.Max(options.MaxTransactionSize, Identities.MaxBytes);
        _log = log;
        _clientPorts = new ClientPortChanges(options, log.Configuration);
        Members = members;
        Store = store;
        Settings = SettingsOf(options, reserve);

        // A clock that a test controls can jump or stop, so turn off the network timeouts and delays that would depend on it.
        if (environment.UsesManualTime)
            Settings = Settings with { HeartbeatTimeout = 0, ElectionTimeout = 0, WaitsForSilentPeers = true };
        else
            store.WaitBeforeEpoch = epoch => RestoreEpoch.WaitBefore(epoch, environment.Time.GetUtcNow().ToUnixTimeMilliseconds());
        _gate = environment.Gate;
        _statusChanged = environment.StatusChanged;
        _addresses = new OwnAddresses(environment);
        Check = new PeerCheck(Settings.Sid, environment.Loggers.CreateLogger("Coordination.Server"), environment.Time)
        {
            Introduce = Introduce,
            MemoryLimitReceived = (voter, connection, limit) => _elections!.UnlessForeign(connection, () => _loop!.ReportMemoryLimit(voter, limit)),
            Faulted = error => _loop!.Failed(error),
        };
        _elections = new Elections(ElectionOptionsOf(), log, environment.Time);
    }

    /// <summary>The member list that this server starts with.</summary>
    public QuorumConfiguration Members { get; private set; }

    public MemberStore Store { get; }

    /// <summary>The certificates for connections between members, or null without TLS.</summary>
    public TlsCertificates? Certificates => _security.Certificates;

    public ZabOptions Settings { get; }

    public PeerCheck Check { get; }

    /// <summary>Null unless the member list comes from a <c>zoo.cfg</c>.</summary>
    private OnlyVoterGuard? OnlyVoter { get; init; }

    /// <summary>Opens the data directories if the options make this server a member.</summary>
    /// <returns>Null for a standalone server.</returns>
    /// <exception cref="ServerConfigurationException">The ensemble options are invalid.</exception>
    /// <exception cref="StorageException">The stored data cannot be used.</exception>
    public static Member? Open(
        CoordinationServerOptions options, IDisk disk, StorageOptions storage, FormerVotersGuard guard, ServerLog log, ServerEnvironment environment)
    {
        if (options.Ensemble is not { Members: { } members, Own: { } own })
            return null;

        PeerSecurity security = PeerSecurity.Create(options, log, environment.Time);
        IConfigurationStore? configurations = guard.Observe(ConfigurationFiles.Open(options, disk));
        OnlyVoterGuard? onlyVoter = options.Ensemble.ListFile is { } file ? new(options, disk, file) : null;
        bool isOutdated = onlyVoter is { IsOutdatedIfEmpty: true };
        MemberStore store = MemberStore.Open(disk, storage with
        {
            MaxLaggingLogBytes = options.Ensemble.MaxLogForLagging,
            BytesInMemory = ZabOptions.DefaultHistoryBytes,
            RepairsDamage = true,
            QuarantineLimit = options.Ensemble.QuarantineLimit,
            TrustsEmpty = !isOutdated && ExpectedData.MayBeNew(disk, storage, options),
            DoubtsEmpty = options.CreateDatabase && !ExpectedData.IsPermitted(disk, storage),
            TrustsFirstSnapshot = !options.Ensemble.MembersInDataDirectory,
            BootstrapsWhenAllEmpty = options.Ensemble.BootstrapsWhenAllEmpty,
        });
        try
        {
            bool isAlone = members.Members.All(member => member.Id == own.Id || !member.IsParticipant);
            if (!store.IsTrusted && store.Engine.Unusable is null)
                log.Configuration(ExpectedData.ExplainMissing(storage, options.Ensemble.BootstrapsWhenAllEmpty, isAlone, isOutdated));

            // Writing is safe now, because the store has locked the directory.
            MyIdFile.WriteIfMissing(disk, options.DataDirectory, own.Id);
            if (options.Ensemble.DiscardsStoredList)
                new EnsembleFile(disk, options.DataDirectory).Empty();
            return new Member(options, members, store, configurations, ReserveOf(options, disk, storage), security, log, environment)
            {
                OnlyVoter = onlyVoter,
            };
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    /// <summary>Chooses the member list to start with, from the options and the recovered data.</summary>
    /// <exception cref="ServerConfigurationException">The <c>zoo.cfg</c> is outdated, and this server cannot join the ensemble with it.</exception>
    public EnsembleMembership MembershipFor(RecoveredMember found, FormerVotersGuard guard)
    {
        OnlyVoter?.Apply(found.State, _log.Configuration);
        _proposed = ConfigurationFiles.ProposedOf(_options, found.State);
        if (ConfigurationFiles.NewerOf(_options, found.State) is { } newer && !newer.HasSameMembers(_options.Members!))
            _log.Configuration(Explain(newer));
        Members = ConfigurationFiles.CommittedOf(_options, _proposed);
        if (!Members.HasSameMembers(_options.Members!))
            _log.Configuration(ExplainReplaced());
        guard.AdmitMember(Members, _proposed);
        return new EnsembleMembership(Settings, Store.StartOf(found, Members, _proposed));
    }

    /// <summary>Creates the additional dependencies that the event loop needs on an ensemble member.</summary>
    /// <param name="poll">The epoll thread, or null to use <see cref="StreamTransport"/> for connections to other members.</param>
    public MemberDependencies CreateDependencies(PollingThread? poll) => new()
    {
        Log = Store,
        Store = Store,
        Poll = poll,
        Links = new LearnerTransportOptions
        {
            ConnectLimit = _tick * (_options.ConnectLimit > 0 ? _options.ConnectLimit : _options.InitLimit),
            KeepAlive = _options.ElectionKeepAlive,
            Resolver = _elections.Resolver,
            Gate = _gate,
            Security = _security,
            Time = _time,
        },
        StatusChanged = RewriteOutdatedFile + _statusChanged,
        IsVoterDown = id => Array.Exists(Check.Read(), voter => voter.Server == id && voter.Verdict == Verdict.Failed),
        ObserverMasterPort = _options.ObserverMasterPort,
        Notify = _elections.Send,
        Configurations = _configurations,
        ForDialing = _options.ForDialing,
        ConfigurationChanged = (committed, proposed) =>
        {
            _elections.SetConfiguration(_options.ForDialing(committed), ForDialing(proposed));
            Check.SetMembers(_options.ForDialing(committed));
            _ports?.Follow(proposed ?? committed);
            _clientPorts.Check(committed);
        },
        MaxData = _maxData,
    };

    /// <summary>Opens the ports for other members. Call it before the event loop starts and sends its first vote.</summary>
    /// <exception cref="IOException">A port cannot be bound.</exception>
    public async Task StartAsync(ReplicaLoop loop, CoordinationServerOptions options, SessionPasswords passwords, CancellationToken cancellationToken)
    {
        _loop = loop;
        _elections.Attach(loop, _options.ForDialing(Members), ForDialing(_proposed));

        // Session 0 never exists, so its password shows which secret is in use and opens nothing.
        SharedSettings shared = SharedSettings.Of(Settings.Sid, options, passwords.AreKeyed ? passwords.For(0) : null);
        Check.Start(new PeerProbe(shared, _security, _elections.Resolver.ConnectAsync) { Process = Check.Process }, _options.ForDialing(Members));
        _ports = new MemberPorts(_options, loop.Learners!, _elections, _addresses, Check, _log);
        await _ports.OpenAsync(loop.Failed, cancellationToken);
        _ports.Follow(_proposed ?? Members);
        _elections.StartHeartbeats(loop, Settings.HeartbeatTimeout);
        _gate.OnChange(CutBlocked);
        _log.Member(_options.Own!, Members, Store.AcceptedEpoch, Store.CurrentEpoch);
    }

    /// <summary>Before a leader stops, transfers leadership to the first follower that can take it, if there is one.</summary>
    public async Task TransferLeadershipAsync(ReplicaLoop loop)
    {
        try
        {
            if (await loop.TransferLeadershipAsync(null, StopTimeout, TimeProvider.System) is { Successor: { } successor })
                _log.LeadershipTransferred(successor);
        }
        catch (InvalidOperationException)
        {
            // The server has failed. ServerHost.Faulted reports that.
        }
    }

    /// <summary>Closes the ports and all connections to other members. Call it before disposing the event loop.</summary>
    public async ValueTask DisposeAsync()
    {
        _gate.OnChange(null);
        Check.Stop();
        if (_ports is not null)
            await _ports.DisposeAsync();
        if (_loop?.Learners is { } learners)
        {
            await learners.StopAsync();
            await learners.DisposeAsync();
        }

        await _elections.DisposeAsync();
        await Check.DisposeAsync();
        Certificates?.Keys.Release();
        Store.StopRecording();
    }

    /// <summary>Builds a warning that says which member list applies when the stored list is newer than the configured one.</summary>
    private string Explain(QuorumConfiguration newer)
    {
        string found = string.Create(
            CultureInfo.InvariantCulture,
                $"The stored data contains a newer member list (version {newer.Version:x}) than the one this server starts with: ");
        if (_proposed is null)
            return found + (_options.ListFile is { } file
                ? $"the list in '{file}' is used"
                : "the newer list has too many voters and is ignored");

        string both = $"{found}a leader needs a quorum of both lists, and then the newer list takes effect";
        return _options.ListFile is null
            ? $"{both}. To use the list in the options instead, stop all members and leave an empty file '{EnsembleFile.Name}' in each "
              + "data directory. Acknowledged writes can be lost if a quorum of that list does not have the latest data"
            : both;
    }

    private string ExplainReplaced() => string.Create(
        CultureInfo.InvariantCulture,
        $"A reconfiguration (version {_proposed!.Version:x}) was in progress when this server stopped. Until it is committed, the "
        + $"previous member list (version {Members.Version:x}) applies, not the list in '{_options.ConfigurationFile}'. To use the list in "
        + $"that file instead, stop all members and, on each, delete the '.dynamic.next' file next to it. Acknowledged writes can be lost "
        + $"if a quorum of that list does not have the latest data");

    private QuorumConfiguration? ForDialing(QuorumConfiguration? proposed) => proposed is null ? null : _options.ForDialing(proposed);

    private void RewriteOutdatedFile(PeerStatus status, bool isServing)
    {
        if (status.IsEstablished && OnlyVoter?.TakeRewrite() == true)
            _loop!.PostToMember(static peer => peer.Changes.SaveCommitted());
    }

    private void Introduce(long server) => _loop!.PostToMember(peer =>
    {
        // A running election notifies the voters itself.
        if (peer.Election.State == PeerState.Looking && peer.Membership.IsVoter(server))
            return;

        ElectionNotification role = peer.Votes.Stamp(ElectionResponse.To(peer.Election, server));
        peer.Outbox.Network.Add(new NetworkCommand(NetworkCommandKind.Notify, server, role));
    });

    private void CutBlocked()
    {
        _elections.CutBlocked();
        _loop!.CutBlocked();
    }

    /// <summary>Creates the free disk space monitor and runs its first check. Other members are assumed to reserve as much.</summary>
    private static DiskReserve ReserveOf(CoordinationServerOptions options, IDisk disk, StorageOptions storage)
    {
        DiskReserve reserve = new(disk, storage, options.DiskReserve);
        try
        {
            reserve.Check();
        }
        catch (DiskException)
        {
            // DiskReserveMonitor reports the error.
        }

        return reserve;
    }

    private ZabOptions SettingsOf(CoordinationServerOptions options, DiskReserve reserve) => new()
    {
        Sid = _options.Own!.Id,
        ProtocolVersion = options.ContainersPerMinute == int.MaxValue ? LearnerInfo.QueueEntryVersion : LearnerInfo.OwnVersion,
        Tick = (int)_tick.TotalMilliseconds,
        InitLimit = _options.InitLimit,
        SyncLimit = _options.SyncLimit,
        HeartbeatTimeout = (int)_options.HeartbeatTimeout.TotalMilliseconds,
        ElectionTimeout = Math.Max(MinElectionTimeout, (int)_options.HeartbeatTimeout.TotalMilliseconds),
        LimitsSizeForApache = options.ApacheIgnoresMaxRequestSize && options.MaxRequestSize > ApacheSizeLimit.MaxRequestBytes,
        ReconfigEnabled = options.ReconfigEnabled,
        AuthenticatesPeers = options.AuthenticatesMembers,
        StoresMembers = _options.MembersInDataDirectory,
        HasObserverMasters = _options.ObserverMasterPort > 0,
        ForceSnapshot = _options.ForceSnapshots,
        LogDirectory = options.SeparateLogDirectory ?? options.DataDirectory,
        MaxBytesOfReserve = reserve.ShareForWrites,
        MinNotificationInterval = (int)_options.MinNotificationInterval.TotalMilliseconds,
        MaxNotificationInterval = (int)_options.MaxNotificationInterval.TotalMilliseconds,
    };

    private ElectionTransportOptions ElectionOptionsOf() => new()
    {
        MyId = _options.Own!.Id,
        Observer = Check,
        ConnectTimeout = _options.ElectionConnectTimeout,
        HandshakeTimeout = _options.ElectionHandshakeTimeout ?? (_tick * _options.SyncLimit),
        BindAttempts = _options.ElectionBindAttempts,
        Gate = _gate,
        Security = _security,
    };
}
