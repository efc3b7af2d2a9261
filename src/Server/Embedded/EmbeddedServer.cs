using System.Net;
using Coordination.Server.Hosting;
using Coordination.Server.Network;
using Coordination.Server.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Server;

/// <summary>
/// A real server that runs in this process, on a free loopback port. It uses the same code, disk formats and protocol as the server
/// executable.
/// </summary>
public sealed class EmbeddedServer : IAsyncDisposable
{
    private readonly EmbeddedServerOptions _options;
    private readonly ServerEnvironment _environment;
    private readonly bool _ownsDirectory;
    private readonly ReservedPort? _reservation;
    private ServerHost _host;
    private int _isDeleted;

    private EmbeddedServer(EmbeddedServerOptions options, ServerEnvironment environment, ServerHost host, string directory, ReservedPort? reservation)
    {
        _reservation = reservation;
        _options = options;
        _environment = environment;
        _host = host;
        DataDirectory = directory;
        _ownsDirectory = options.DataDirectory is null;
        Port = host.Endpoint.Port;
        SecurePort = host.SecureEndpoint?.Port;
        ConnectionString = ToLocalEndpoint(host.Endpoint).ToString();
    }

    /// <summary>
    /// The connection string for clients, for example <c>127.0.0.1:40123</c>. It does not change after <see cref="RestartAsync"/>.
    /// </summary>
    public string ConnectionString { get; }

    /// <summary>The port that the server listens on. This is the plaintext port if there is one.</summary>
    public int Port { get; }

    /// <summary>The TLS port (see <see cref="CoordinationServerOptions.Tls"/>), or null if there is none.</summary>
    public int? SecurePort { get; }

    /// <summary>The server's data directory.</summary>
    public string DataDirectory { get; }

    internal bool IsTemporary => _ownsDirectory;

    /// <summary>
    /// A task that completes with the cause when the server fails. A failed server acknowledges no more requests and closes its
    /// connections. The task also completes after <see cref="KillAsync"/>, but not after a graceful stop.
    /// </summary>
    public Task<Exception> Faulted => _host.Faulted;

    internal bool Authenticates => _options.Authenticates();

    /// <summary>Starts a server and waits until it serves clients.</summary>
    /// <param name="options">The options, or null for the defaults: a free port and a temporary directory.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The running server.</returns>
    /// <exception cref="ServerConfigurationException">The options are invalid.</exception>
    /// <exception cref="IOException">The port is in use, or the data directory is in use, damaged or inaccessible.</exception>
    public static ValueTask<EmbeddedServer> StartAsync(EmbeddedServerOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new EmbeddedServerOptions();
        return StartAsync(options, new ServerEnvironment { Loggers = options.LoggerFactory ?? NullLoggerFactory.Instance }, cancellationToken);
    }

    internal static async ValueTask<EmbeddedServer> StartAsync(
        EmbeddedServerOptions options, ServerEnvironment environment, CancellationToken cancellationToken)
    {
        if (options.TimeProvider is { } time && time != TimeProvider.System)
            environment = environment with { Time = time, UsesManualTime = true };
        bool ownsDirectory = options.DataDirectory is null;
        string directory = options.DataDirectory ?? Directory.CreateTempSubdirectory("coordination-").FullName;
        ReservedPort? reservation = null;
        try
        {
            // Reserve a free port, or the system could give it to another program between a stop and a restart of this server.
            CoordinationServerOptions server = options.ToServerOptions(directory, options.Port);
            if (NativeLinux.IsEnabled && server.Port == 0 && IPAddress.Loopback.Equals(server.ListenAddress))
                server.Port = (reservation = new ReservedPort()).Port;
            return new EmbeddedServer(options, environment, await StartHostAsync(server, environment, cancellationToken), directory, reservation);
        }
        catch
        {
            reservation?.Dispose();
            if (ownsDirectory)
                Directory.Delete(directory, recursive: true);
            throw;
        }
    }

    /// <summary>Expires a session as if it had timed out. Its ephemeral znodes are deleted and its connection is closed.</summary>
    /// <param name="sessionId">The session's id.</param>
    /// <param name="cancellationToken">Cancels the wait. The session might still expire.</param>
    /// <returns>True if the session existed. The expiry is durable by the time the session's connection closes.</returns>
    public async ValueTask<bool> ExpireSessionAsync(long sessionId, CancellationToken cancellationToken = default) =>
        await _host.CallAsync((replica, _) => replica.ExpireSession(sessionId)).WaitAsync(cancellationToken);

    /// <summary>
    /// Opens a separate network path to this server, on which you can inject faults. Use it to break one client's connection or drop its
    /// response without affecting other clients.
    /// </summary>
    /// <returns>The link, which stays valid when the server restarts. Dispose it after the clients that use it.</returns>
    public EmbeddedLink OpenLink() => new([ConnectionString]);

    /// <summary>
    /// Stops the server gracefully. It saves and answers the requests already received, then closes its connections. The data is kept for a
    /// restart.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting for clients that do not read their responses.</param>
    /// <returns>A task that completes when the server has stopped.</returns>
    public async ValueTask StopAsync(CancellationToken cancellationToken = default) => await _host.StopAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>Stops the server abruptly, like a killed process. Its connections break, and it sends and writes nothing more.</summary>
    /// <returns>A task that completes when the server has released its port and data directory.</returns>
    public async ValueTask KillAsync() => await _host.KillAsync().ConfigureAwait(false);

    /// <summary>Restarts the server with the same port and data after <see cref="StopAsync"/> or <see cref="KillAsync"/>.</summary>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>A task that completes when the server serves clients.</returns>
    /// <exception cref="IOException">The port is now in use, or the data directory is in use or damaged.</exception>
    public async ValueTask RestartAsync(CancellationToken cancellationToken = default)
    {
        await _host.StopAsync(cancellationToken).ConfigureAwait(false);
        CoordinationServerOptions options = _options.ToServerOptions(DataDirectory, Port);
        if (SecurePort is not null)
            options.Tls.Port = SecurePort;
        _host = await StartHostAsync(options, _environment, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _host.DisposeAsync().ConfigureAwait(false);
        _reservation?.Dispose();
        if (_ownsDirectory && Interlocked.Exchange(ref _isDeleted, 1) == 0 && Directory.Exists(DataDirectory))
            Directory.Delete(DataDirectory, recursive: true);
    }

    private static async Task<ServerHost> StartHostAsync(
        CoordinationServerOptions options, ServerEnvironment environment, CancellationToken cancellationToken)
    {
        try
        {
            return await ServerHost.StartAsync(options, environment, cancellationToken);
        }
        catch (StorageException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>The address that clients connect to: the listening address, or loopback for a wildcard.</summary>
    private static IPEndPoint ToLocalEndpoint(IPEndPoint endpoint) =>
        endpoint.Address.Equals(IPAddress.Any) || endpoint.Address.Equals(IPAddress.IPv6Any) ? new(IPAddress.Loopback, endpoint.Port) : endpoint;
}
