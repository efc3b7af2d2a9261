using System.Net;
using System.Net.Sockets;
using Coordination.Server.Configuration;
using Coordination.Server.Network;

namespace Coordination.Server.Hosting;

/// <summary>The client ports: plain text, TLS, or one port for both. They share the connection limits.</summary>
internal sealed class ServerListeners : IAsyncDisposable
{
    private const string ClientPort = "client port";

    private readonly CoordinationServerOptions _options;
    private readonly TlsCertificates? _certificates;
    private readonly IConnectionEvents _events;
    private readonly OwnAddresses _addresses;
    private readonly ConnectionCounter _counter;
    private readonly DescriptorReserve _reserve = new();

    /// <summary>
    /// Extra connection slots that let four-letter commands through when clients have used up the available file descriptors. Null if
    /// <c>maxCnxns</c> is reached first, because that limit applies to four-letter commands too, as in Apache.
    /// </summary>
    private readonly ProbeSlots? _probes;

    /// <summary>
    /// The stream transport for the client port. When the epoll transport (<see cref="_polled"/>) accepts on that port instead, this one
    /// handles only the four-letter commands that arrive while the connection limit is reached.
    /// </summary>
    private readonly StreamTransport _client;
    private readonly PollingTransport? _polled;
    private readonly StreamTransport? _secure;

    /// <param name="certificates">The certificates, or null without TLS.</param>
    /// <param name="poll">The polling thread, or null to use streams for established connections too.</param>
    public ServerListeners(
        CoordinationServerOptions options, ServerEnvironment environment, TlsCertificates? certificates, IConnectionEvents events,
        PollingThread? poll)
    {
        (_options, _certificates, _events) = (options, certificates, events);
        _addresses = new OwnAddresses(environment);
        int limit = DescriptorLimit.Within(options.MaxConnections, servesHttp: options.Admin.IsOn || options.Prometheus.IsOn);
        _counter = new ConnectionCounter(options.MaxConnectionsPerAddress, limit);
        if (limit != options.MaxConnections)
            _probes = new ProbeSlots(DescriptorLimit.Probes);

        _polled = poll is null ? null : new PollingTransport(poll, events);
        ClientTlsHandshake? tls = null;
        if (certificates is not null)
        {
            Handshakes = new HandshakeSlots(options.Tls.MaxHandshakes, environment.Time);
            ProbeSlots waiting = new(options.MemoryBudget.WaitingHandshakes);
            Usage = options.Tls.ClientCertificates == ClientCertificates.None ? null : new CertificateUsage(environment.Time);
            tls = new ClientTlsHandshake(options.Tls, certificates, Handshakes, waiting, events, environment.Time) { Usage = Usage };
            if (options.Tls.Port is not null)
                _secure = WithHandshake(tls.AcceptAsync);
        }

        _client = tls is not null && options.Tls.OnClientPort ? WithHandshake(tls.DetectAsync) : new StreamTransport(events, environment.Time);

        StreamTransport WithHandshake(Func<Socket, IPEndPoint, CancellationToken, Task<SecuredStream>> handshake) => new(events, environment.Time)
        {
            AcceptHandshake = handshake,
            Successor = _polled,
            Usage = Usage,
            WaitingLimit = options.MemoryBudget.WaitingHandshakes,
        };
    }

    public long EndedConnections => _counter.Ended;

    /// <summary>The TLS handshakes in progress, or null without TLS.</summary>
    public HandshakeSlots? Handshakes { get; }

    /// <summary>The certificates that clients use, or null if no port asks for one.</summary>
    public CertificateUsage? Usage { get; }

    /// <summary>The transport that accepts on the client port. Only the stream transport can detect TLS there.</summary>
    private ITransport ClientAcceptor => _polled is null || _client.Successor is not null ? _client : _polled;

    /// <summary>Whether a start failed because the client port could not be bound.</summary>
    public static bool IsClientPortRefused(Exception exception) => Listener.RefusedPort(exception) == ClientPort;

    /// <summary>Binds the ports and starts accepting.</summary>
    /// <returns>The bound addresses. Each is null if the server does not have that port.</returns>
    public async Task<(IPEndPoint? Client, IPEndPoint? Secure)> StartAsync(CancellationToken cancellationToken)
    {
        // A member may listen for clients on its own host name. In a new container, that name may not resolve yet, so wait for it.
        IPAddress address = _options is { ListenHost: { } host, Ensemble.Members: not null }
            ? ClientSettings.Preferred(await _addresses.WaitAsync(host, cancellationToken))!
            : _options.ListenAddress;
        IPAddress secureAddress = _options is { Tls.ListenHost: { } secureHost, Ensemble.Members: not null }
            ? ClientSettings.Preferred(await _addresses.WaitAsync(secureHost, cancellationToken))!
            : _options.Tls.ListenAddress ?? address;
        _certificates?.BeginWatching();
        _reserve.TryHold();
        IPEndPoint? client = null;
        IPEndPoint? secure = null;
        if (_options.ListensOnClientPort)
            client = Listen(ClientAcceptor, _client, new IPEndPoint(address, _options.Port), ClientPort);
        if (_secure is not null)
            secure = ListenForTls(_secure, new IPEndPoint(secureAddress, _options.Tls.Port ?? 0), client);
        return (client, secure);
    }

    /// <summary>Closes the ports and the remaining connections.</summary>
    /// <param name="timeout">The longest wait for connections that are closing gracefully.</param>
    public async Task StopAsync(TimeSpan timeout)
    {
        using CancellationTokenSource limit = new(timeout, TimeProvider.System);
        try
        {
            await Task.WhenAll(_client.StopAsync(limit.Token), _secure?.StopAsync(limit.Token) ?? Task.CompletedTask);
            if (_polled is not null)
                await _polled.StopAsync(limit.Token);
        }
        finally
        {
            await DisposeAsync();
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_polled is not null)
            await _polled.DisposeAsync();
        await _client.DisposeAsync();
        if (_secure is not null)
            await _secure.DisposeAsync();
        _reserve.Dispose();
        if (_certificates is not null)
            await _certificates.DisposeAsync();
    }

    /// <summary>Some systems let a wildcard and a specific address share a port, so only a failed bind proves that the two ports clash.</summary>
    private IPEndPoint ListenForTls(StreamTransport transport, IPEndPoint endpoint, IPEndPoint? plain)
    {
        try
        {
            return Listen(transport, transport, endpoint, "TLS port");
        }
        catch (IOException e) when (e.InnerException is SocketException cause && ClientPortClash.Exists(plain, endpoint))
        {
            throw new IOException($"Failed to bind to {endpoint}, the TLS port: {ClientPortClash.Explain(_options, endpoint.Port)}", cause);
        }
    }

    private IPEndPoint Listen(ITransport transport, StreamTransport forProbes, IPEndPoint endpoint, string name)
    {
        Listener listener = new(Listener.Bind(endpoint, name, _options.ListenBacklog), _counter, _events.Accepted)
        {
            Reserve = _reserve,
            Overflow = _probes is { } slots ? (socket, remote) => forProbes.ServeProbe(socket, remote, slots) : null,
        };
        transport.Listen(listener);
        return listener.Endpoint;
    }
}
