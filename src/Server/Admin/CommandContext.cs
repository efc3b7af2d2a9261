using System.Net;
using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Network.PeerChecks;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Sessions;
using Coordination.Server.Storage;
using Coordination.Server.Threading;
using Coordination.Server.Tree;
using Coordination.Server.Watches;

namespace Coordination.Server.Admin;

/// <summary>
/// The live server state that admin commands and <see cref="StatusCollector"/> read. Members that read from the replica may be used only on
/// the event loop.
/// </summary>
internal sealed class CommandContext(
    Replica replica, StorageEngine storage, CoordinationServerOptions options, ServerMetrics metrics, MonotonicClock clock, TraceMask mask)
{
    private readonly long _startedAt = clock.Milliseconds;

    public CoordinationServerOptions Options => options;

    public ServerMetrics Metrics => metrics;

    public ReplicaStatistics Statistics => replica.Statistics;

    public DigestHistory Digests => replica.Digests;

    public TraceMask TraceMask => mask;

    public CommittedState State => replica.State;

    public WatchTable Watches => replica.State.Watches!;

    public int WatchingConnections => Links.Count(static link => link.DataWatches.Count > 0);

    /// <summary>The client connections that have sent a connect request.</summary>
    public IReadOnlyCollection<ClientLink> Links => replica.Links;

    /// <summary>The zxid of the last applied transaction. As in Apache, a new leader reports the first zxid of its epoch.</summary>
    public long LastZxid => replica.Status.State == PeerState.Leading ? replica.LastSeen.Value : replica.LastProcessed.Value;

    /// <summary>Whether the server is standalone, in a quorum or read-only. This includes a leader with <c>leaderServes=no</c>.</summary>
    public bool IsServing => replica.IsServing || replica.IsReadOnly;

    /// <inheritdoc cref="Replica.ServesClients"/>
    public bool ServesClients => replica.ServesClients;

    public bool IsReadOnly => replica.IsReadOnly;

    /// <summary>Whether writes are rejected because disks are nearly full.</summary>
    public bool RefusesWrites => replica.RefusesWrites;

    /// <inheritdoc cref="Replica.HoldRemaining"/>
    public TimeSpan? HoldRemaining => replica.HoldRemaining;

    /// <summary>The local sessions of this member, or null if local sessions are off.</summary>
    public IReadOnlyCollection<Session>? LocalSessions =>
        replica.Ensemble is not null && options.Ensemble.LocalSessions ? replica.LocalSessions : null;

    /// <summary>The consensus peer, or null for a standalone server.</summary>
    public ZabPeer? Ensemble => replica.Ensemble;

    public string Mode => replica.Ensemble is null ? "standalone" : replica.Status.State switch
    {
        PeerState.Leading => "leader",
        PeerState.Following => "follower",
        PeerState.Observing => "observer",
        _ when replica.IsReadOnly => "read-only",
        _ => "leaderelection",
    };

    /// <summary>The plain-text client port. Null if there is none, and before the server listens.</summary>
    public IPEndPoint? Endpoint { get; set; }

    /// <summary>The TLS client port. Null if there is none, and before the server listens.</summary>
    public IPEndPoint? SecureEndpoint { get; set; }

    /// <summary>Limits the concurrent TLS handshakes with clients. Null without TLS.</summary>
    public HandshakeSlots? Handshakes { get; set; }

    /// <summary>The certificates that clients use. Null if the server does not ask for any.</summary>
    public CertificateUsage? ClientCertificates { get; set; }

    /// <summary>The name of each kind of port, with its certificates. The certificates are null if that port does not use TLS.</summary>
    public IReadOnlyList<(string Port, TlsCertificates? Certificates)> Certificates { get; set; } = [];

    /// <summary>The warnings and errors that the server has logged, or null if they are not kept.</summary>
    public RecentProblems? Problems { get; init; }

    /// <summary>The check of the other voters, or null for a standalone server.</summary>
    public PeerCheck? PeerCheck { get; init; }

    public SessionPasswords Passwords => replica.Passwords;

    public long UptimeMilliseconds => clock.Milliseconds - _startedAt;

    public ReplicaTime Now => clock.Now;

    public TimeProvider Time => clock.Provider;

    public string SnapshotDirectory => $"{Path.GetFullPath(options.DataDirectory)}/{DataFileName.FormatDirectory}";

    public string LogDirectory => $"{Path.GetFullPath(options.DataLogDirectory ?? options.DataDirectory)}/{DataFileName.FormatDirectory}";

    /// <summary>
    /// Measures the sizes of the data and log directories. It does I/O, so it must not run on the event loop. As in Apache, if both are the
    /// same directory, its size is reported twice.
    /// </summary>
    public (long Data, long Log) MeasureDirectories()
    {
        (long snapshots, long logs) = (storage.SnapshotBytes(), storage.LogBytes());
        return SnapshotDirectory == LogDirectory ? (snapshots + logs, snapshots + logs) : (snapshots, logs);
    }

    public void ResetStatistics()
    {
        Statistics.Reset();
        metrics.Reset();
    }
}
