using System.Net;
using Coordination.Server.Configuration;
using Microsoft.Extensions.Logging;

namespace Coordination.Server;

/// <summary>
/// The settings of a standalone server or an <see cref="Ensemble"/> member. The defaults are those of a server without a <c>zoo.cfg</c>: it
/// listens only on loopback, has no connection limit per address, and answers the inexpensive four-letter commands. A configuration file
/// starts from <see cref="ForConfigurationFile"/> instead.
/// </summary>
public sealed partial class CoordinationServerOptions
{
    private const int DefaultPort = 2181;

    private readonly ExplicitValue<int> _port = new();

    /// <summary>The level of the server executable's log. A hosted server uses its application's logging instead.</summary>
    internal LogLevel LogLevel { get; set; } = LogLevel.Information;

    /// <summary>The address to listen on (<c>clientPortAddress</c>).</summary>
    /// <value>An address of this machine, or a wildcard. Default: 127.0.0.1.</value>
    public IPAddress ListenAddress { get; set; } = IPAddress.Loopback;

    /// <summary>The plain-text port (<c>clientPort</c>). 0 picks a free port. Beside a TLS port, it opens only if you set it.</summary>
    /// <value>0 to 65535. Default: 2181.</value>
    public int Port { get => _port.Get(DefaultPort); set => _port.Set(value, DefaultPort); }

    /// <summary>The maximum number of connections waiting to be accepted (<c>clientPortListenBacklog</c>).</summary>
    /// <value>0 or more. Null means 4096, or the system's limit if that is lower. Default: null.</value>
    public int? ListenBacklog { get; set; }

    /// <summary>The length of a tick, the unit of session timeouts and ensemble time limits (<c>tickTime</c>).</summary>
    /// <value>1 ms to 1 h. Default: 3 s.</value>
    public TimeSpan TickTime { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>The shortest session timeout that the server grants (<c>minSessionTimeout</c>).</summary>
    /// <value>1 ms to 24 days, at most <see cref="MaxSessionTimeout"/>; null for two ticks. Default: null.</value>
    public TimeSpan? MinSessionTimeout { get; set; }

    /// <summary>The longest session timeout that the server grants (<c>maxSessionTimeout</c>).</summary>
    /// <value>1 ms to 24 days; null for twenty ticks. Default: null.</value>
    public TimeSpan? MaxSessionTimeout { get; set; }

    /// <summary>How long a connection can stay open without a session (<c>nio.sessionlessCnxnTimeout</c>).</summary>
    /// <value>1 ms to 24 days. Default: 10 s.</value>
    public TimeSpan SessionlessTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The four-letter commands that the server answers (<c>4lw.commands.whitelist</c>). <c>srvr</c> is always enabled. <c>*</c> enables
    /// all except <c>rqld</c> and <c>ydld</c>, which change the leader and must be named explicitly.
    /// </summary>
    /// <value>
    /// A set of commands. Default: all except <c>gtmk</c>, <c>hash</c>, <c>stmk</c>, <c>wchc</c>, <c>wchp</c>, <c>rqld</c> and <c>ydld</c>.
    /// </value>
    public IReadOnlySet<string> FourLetterWords { get; set; } = new HashSet<string>(StringComparer.Ordinal)
    {
        "conf", "cons", "crst", "dirs", "dump", "envi", "isro", "mntr", "ruok", "srst", "srvr", "stat", "wchs",
    };

    internal TimeSpan EffectiveMinSessionTimeout => MinSessionTimeout ?? (2 * TickTime);

    internal TimeSpan EffectiveMaxSessionTimeout => MaxSessionTimeout ?? (20 * TickTime);

    /// <summary>
    /// Creates options with Apache ZooKeeper's defaults for a server with a <c>zoo.cfg</c>: all interfaces, 60 connections per address, and
    /// only the <c>srvr</c> command.
    /// </summary>
    /// <returns>The new options.</returns>
    public static CoordinationServerOptions ForConfigurationFile() => new()
    {
        PlainPort = false,
        Tls = { ListenAddress = WildcardAddress.Address },
        Admin = { ListenAddress = WildcardAddress.Address },
        Prometheus = { ListenAddress = WildcardAddress.Address },
        ListenAddress = WildcardAddress.Address,
        MaxConnectionsPerAddress = 60,
        Ensemble = { InitLimit = 0, SyncLimit = 0 },
        FourLetterWords = new HashSet<string>(StringComparer.Ordinal) { "srvr" },
    };

    /// <summary>The member list and other ensemble settings.</summary>
    /// <value>Default: no members, so the server is standalone.</value>
    public EnsembleOptions Ensemble { get; } = new();

    /// <summary>
    /// The host name that <see cref="ListenAddress"/> was configured as, or null. An ensemble member waits until this name resolves to an
    /// address of this machine.
    /// </summary>
    internal string? ListenHost { get; set; }

    /// <summary>How long a stopping server waits for the clients that it has asked to leave, in real time.</summary>
    internal TimeSpan StopNoticeTimeout { get; set; } = TimeSpan.FromSeconds(1);

    internal List<string> Warnings { get; } = [];

    /// <summary>The settings of the AdminServer, which serves HTTP commands and health probes.</summary>
    /// <value>Default: off.</value>
    public AdminServerOptions Admin { get; } = new();

    /// <summary>The settings of the Prometheus endpoint.</summary>
    /// <value>Default: off.</value>
    public PrometheusOptions Prometheus { get; } = new();

    /// <summary>
    /// The latency at or above which a request is logged as a warning, with its operation, path, session and client address
    /// (<c>coordination.slowRequestThreshold</c>). At most ten requests are logged in 10 seconds, and the rest are counted.
    /// </summary>
    /// <value>Zero to 24 days. Default: zero, which turns the log off.</value>
    public TimeSpan SlowRequestThreshold { get; set; }
}
