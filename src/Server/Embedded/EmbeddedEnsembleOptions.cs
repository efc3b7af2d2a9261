using System.Net;
using Microsoft.Extensions.Logging;

namespace Coordination.Server;

/// <summary>
/// Options for an <see cref="EmbeddedEnsemble"/>. Its servers listen on loopback, answer the inexpensive four-letter commands, and have no
/// connection limit per address.
/// </summary>
public sealed class EmbeddedEnsembleOptions
{
    /// <summary>
    /// The data directory, which contains one subdirectory per member, named after the member's id. Always start the ensemble with the same
    /// number of voters. A different number is rejected because it could elect a leader that lacks acknowledged writes.
    /// </summary>
    /// <value>A directory; null for a temporary one that is deleted when the ensemble is disposed. Default: null.</value>
    public string? DataDirectory { get; set; }

    /// <summary>The client port of the first member on 127.0.0.1. The other members use consecutive ports after it.</summary>
    /// <value>0 to 65535; 0 picks free ports. Default: 0.</value>
    public int Port { get; set; }

    /// <summary>
    /// The number of observers: members that replicate data and serve clients but do not vote. Their ids follow those of the voters.
    /// </summary>
    /// <value>0 to 100. Default: 0.</value>
    public int Observers { get; set; }

    /// <summary>The granularity at which sessions expire, and the unit of <see cref="InitLimit"/> and <see cref="SyncLimit"/>.</summary>
    /// <value>1 ms to 1 h. Default: 200 ms.</value>
    public TimeSpan TickTime { get; set; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The time limit for connecting to a leader, for synchronizing with it, and for each startup step of a new leader.</summary>
    /// <value>1 or more ticks. Default: 25.</value>
    public int InitLimit { get; set; } = 25;

    /// <summary>
    /// How long a member can be silent before the others disconnect it, and how long clients stay connected while there is no leader. A
    /// killed member is detected immediately, and a paused member after this time.
    /// </summary>
    /// <value>1 or more ticks. Default: 10.</value>
    public int SyncLimit { get; set; } = 10;

    /// <summary>The shortest session timeout that the servers grant.</summary>
    /// <value>1 ms to 24 days, at most <see cref="MaxSessionTimeout"/>; null for two ticks. Default: null.</value>
    public TimeSpan? MinSessionTimeout { get; set; }

    /// <summary>The longest session timeout that the servers grant.</summary>
    /// <value>1 ms to 24 days. Default: 1 min.</value>
    public TimeSpan MaxSessionTimeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The clock of all members. Set it in tests to control session expiry, TTL expiry, timestamps and failure detection.
    /// </summary>
    /// <value>
    /// A controllable clock such as <c>FakeTimeProvider</c>, or null for the system clock. Default: null. Members elect a leader, replicate
    /// and fail over even while the clock is stopped. Advancing it by the session timeout plus one <see cref="TickTime"/> in one step
    /// expires every session and keeps the leader. A paused member is disconnected once the clock has advanced by <see cref="SyncLimit"/>
    /// ticks. The effects are asynchronous, so wait for them.
    /// </value>
    public TimeProvider? TimeProvider { get; set; }

    /// <summary>The logger factory for the servers. Each member's log category ends with its id.</summary>
    /// <value>A logger factory, or null to disable logging. Default: null.</value>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>A callback that changes other settings of a member just before each start.</summary>
    /// <value>A callback that receives the member's id and options, or null. Default: null.</value>
    public Action<long, CoordinationServerOptions>? Configure { get; set; }

    internal TimeProvider? ManualTime => TimeProvider == TimeProvider.System ? null : TimeProvider;

    internal CoordinationServerOptions ToServerOptions(long id, string dataDirectory, string secretFile, int port)
    {
        CoordinationServerOptions options = new()
        {
            DataDirectory = dataDirectory,
            ListenAddress = IPAddress.Loopback,
            Port = port,
            TickTime = TickTime,
            MinSessionTimeout = MinSessionTimeout,
            MaxSessionTimeout = MaxSessionTimeout,
        };
        options.Ensemble.MyId = id;
        options.Ensemble.InitLimit = InitLimit;
        options.Ensemble.SyncLimit = SyncLimit;

        // All members are local, so they can retry quickly after a partition heals.
        options.Ensemble.MaxNotificationInterval = TimeSpan.FromSeconds(1);
        options.Security.EnsembleSecretFile = secretFile;
        Configure?.Invoke(id, options);
        return options;
    }

    internal void Validate(int servers)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(servers, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(servers, 100);
        if (Observers is < 0 or > 100)
            throw new ServerConfigurationException(Invariant($"Invalid ensemble configuration: Observers is {Observers} but must be from 0 to 100."));
        if (InitLimit < 1 || SyncLimit < 1)
            throw new ServerConfigurationException("Invalid ensemble configuration: InitLimit and SyncLimit must be at least 1.");
        if (Port != 0 && Port + servers + Observers - 1 > IPEndPoint.MaxPort)
            throw new ServerConfigurationException(
                Invariant($"Invalid ensemble configuration: {servers + Observers} consecutive ports starting at {Port} do not fit in the valid ")
                + "port range. Change Port.");
    }
}
