using System.Net;
using Microsoft.Extensions.Logging;

namespace Coordination.Server;

/// <summary>
/// Options for an <see cref="EmbeddedServer"/>. The server listens on loopback, answers the inexpensive four-letter commands, and has no
/// connection limit per address.
/// </summary>
public sealed class EmbeddedServerOptions
{
    /// <summary>The server's data directory.</summary>
    /// <value>A directory; null for a temporary one that is deleted when the server is disposed. Default: null.</value>
    public string? DataDirectory { get; set; }

    /// <summary>The port to listen on at 127.0.0.1.</summary>
    /// <value>0 to 65535; 0 picks a free port. Default: 0.</value>
    public int Port { get; set; }

    /// <summary>The granularity at which sessions expire. The default suits tests; a long-running server can use a larger value.</summary>
    /// <value>1 ms to 1 h. Default: 200 ms.</value>
    public TimeSpan TickTime { get; set; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The shortest session timeout that the server grants.</summary>
    /// <value>1 ms to 24 days, at most <see cref="MaxSessionTimeout"/>; null for two ticks. Default: null.</value>
    public TimeSpan? MinSessionTimeout { get; set; }

    /// <summary>The longest session timeout that the server grants.</summary>
    /// <value>1 ms to 24 days. Default: 1 min.</value>
    public TimeSpan MaxSessionTimeout { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>The server's clock. Set it in tests to control session expiry, TTL expiry and timestamps.</summary>
    /// <value>
    /// A controllable clock such as <c>FakeTimeProvider</c>, or null for the system clock. Default: null. Advancing the clock by the
    /// session timeout plus one <see cref="TickTime"/> expires every session at once, because no heartbeat can arrive in between. The
    /// effects are asynchronous, so wait for them. Clients use their own clock to decide when a session is lost, and you cannot control
    /// that clock.
    /// </value>
    public TimeProvider? TimeProvider { get; set; }

    /// <summary>The logger factory for the server.</summary>
    /// <value>
    /// A logger factory. Null disables logging, or uses the host's logging with <c>AddEmbeddedCoordinationServer</c>. Default: null.
    /// </value>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>A callback that changes other settings just before the server starts.</summary>
    /// <value>A callback that receives the server's options, or null. Default: null.</value>
    public Action<CoordinationServerOptions>? Configure { get; set; }

    internal bool Authenticates()
    {
        CoordinationServerOptions server = ToServerOptions(DataDirectory ?? Path.GetTempPath(), Port);
        bool hasSasl = server.Security is { SaslEnabled: true } or { SaslUsers.Count: > 0 } or { Kerberos.Keytab: not null };
        bool hasOwnRules = server.Security is { EnforceAuthentication: true } or { DigestEnabled: false };
        return server.Tls.OnClientPort || hasSasl || hasOwnRules;
    }

    internal CoordinationServerOptions ToServerOptions(string dataDirectory, int port)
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
        options.Security.UseGeneratedSecret(dataDirectory);
        Configure?.Invoke(options);
        return options;
    }
}
