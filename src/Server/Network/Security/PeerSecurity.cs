using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Diagnostics;
using Coordination.Server.Threading;

namespace Coordination.Server.Network;

/// <summary>
/// Secures connections between members in Apache's order: TLS, then the greeting (election port only), then SASL. The election transport
/// calls the steps itself, because its greeting comes between them.
/// </summary>
internal sealed class PeerSecurity : IPeerSecurity
{
    /// <summary>The first byte of a TLS handshake. No plaintext message between members starts with it.</summary>
    private const byte TlsHandshakeRecord = 0x16;

    /// <summary>The offset of the server id in a learner's first packet, after the type, the zxid and the data length.</summary>
    private const int LearnerIdOffset = 16;

    /// <summary>When SASL is optional, how long to wait after an election connection's greeting for the peer to start SASL.</summary>
    private static readonly TimeSpan OptionalSaslWait = TimeSpan.FromSeconds(2);

    private readonly PeerTls? _tls;
    private readonly PeerSasl? _sasl;
    private readonly PeerSecurityLog? _log;

    private PeerSecurity(PeerTls? tls, PeerSasl? sasl, PeerSecurityLog? log) => (_tls, _sasl, _log) = (tls, sasl, log);

    public static PeerSecurity None { get; } = new(null, null, null);

    /// <inheritdoc/>
    public bool IsActive => _tls is not null || _sasl is not null;

    public TlsCertificates? Certificates => _tls?.Certificates;

    /// <summary>Loads the certificates and credentials that the options name.</summary>
    /// <exception cref="ServerConfigurationException">They are missing or cannot be used.</exception>
    public static PeerSecurity Create(CoordinationServerOptions options, ServerLog log, TimeProvider time)
    {
        // Validate the security options again. The first validation may have treated this server as standalone, because the member list
        // stored on disk had not been read yet.
        ConfigurationReport report = new("", []);
        QuorumSecuritySettings.Check(options, report, isMember: true);
        report.ThrowIfRefused();
        (QuorumTlsOptions tlsOptions, QuorumSaslOptions saslOptions) = (options.QuorumTls, options.QuorumSasl);
        if (!tlsOptions.IsOn && !saslOptions.Enabled)
            return None;

        PeerTls? tls = tlsOptions.IsOn ? new(tlsOptions, new TlsCertificates(tlsOptions.Common, log, time) { Quorum = tlsOptions }) : null;
        tls?.SetMembers(options.Ensemble.Members, null);
        JaasConfiguration? jaas = saslOptions.Enabled ? options.Security.ReadJaas() : null;
        PeerSasl? sasl = saslOptions.Enabled
            ? new(saslOptions.AcceptedUsers(jaas), saslOptions.OwnCredential(jaas), saslOptions.RequireIncoming)
            : null;
        log.PeerSecurity.Secured(
            Describe(tlsOptions.IsOn, tlsOptions.Enabled, !tlsOptions.PortUnification),
            Describe(saslOptions.Enabled, saslOptions.RequireOutgoing, saslOptions.RequireIncoming));
        return new PeerSecurity(tls, sasl, log.PeerSecurity);
    }

    /// <summary>Sets the member lists whose host names are matched against peers' certificates.</summary>
    public void SetMembers(QuorumConfiguration committed, QuorumConfiguration? proposed) => _tls?.SetMembers(committed, proposed);

    /// <summary>Reloads changed certificate files until cancelled, if that is configured.</summary>
    public Task WatchCertificatesAsync(CancellationToken cancellationToken) =>
        _tls?.WatchCertificatesAsync(cancellationToken) ?? Task.CompletedTask;

    /// <inheritdoc/>
    public async Task<Stream> AcceptAsync(Socket socket, CancellationToken cancellationToken)
    {
        EndPoint? remote = null;
        PeerStream? stream = null;
        try
        {
            remote = socket.RemoteEndPoint;
            stream = await OpenIncomingAsync(socket, cancellationToken);
            if (_sasl is not null)
                await _sasl.AcceptAsync(stream, cancellationToken);
            if (!await stream.FillToAsync(LearnerIdOffset + sizeof(long), cancellationToken))
                throw new IOException("The connection closed before the peer identified itself.");

            CheckServerId(stream, BinaryPrimitives.ReadInt64BigEndian(stream.Buffered[LearnerIdOffset..]));
            return stream;
        }
        catch (Exception e)
        {
            if (e is PeerAuthenticationException)
                _log?.LearnerRejected(remote, e.Message);
            Close(socket, stream, e);
            throw;
        }
    }

    /// <inheritdoc/>
    public async Task<Stream> ConnectAsync(Socket socket, long server, CancellationToken cancellationToken)
    {
        PeerStream? stream = null;
        try
        {
            stream = await OpenOutgoingAsync(socket, server, cancellationToken);
            await LogInAsync(stream, cancellationToken);
            return stream;
        }
        catch (Exception e)
        {
            Close(socket, stream, e);
            throw;
        }
    }

    /// <summary>Detects TLS on an accepted socket and runs its handshake. If this fails, the caller closes the socket.</summary>
    public async Task<PeerStream> OpenIncomingAsync(Socket socket, CancellationToken cancellationToken)
    {
        var first = new byte[1];
        if (await socket.ReceiveAsync(first, SocketFlags.Peek, cancellationToken) == 0)
            throw new IOException("The connection closed before the peer identified itself.");

        bool isTls = first[0] == TlsHandshakeRecord;
        if (isTls && _tls is null)
            throw new PeerAuthenticationException("the peer uses TLS, but this member has neither sslQuorum nor portUnification set");
        if (!isTls && _tls is { Options.PortUnification: false })
            throw new PeerAuthenticationException("the peer does not use TLS. Set sslQuorum=true on that peer");

        var remote = (IPEndPoint)socket.RemoteEndPoint!;
        NetworkStream network = new(socket, ownsSocket: true);
        return isTls ? await _tls!.AcceptAsync(network, remote, cancellationToken) : new PeerStream(network, remote);
    }

    /// <summary>Runs the TLS handshake on a connected socket, if configured. If this fails, the caller closes the socket.</summary>
    public async Task<PeerStream> OpenOutgoingAsync(Socket socket, long server, CancellationToken cancellationToken)
    {
        var remote = (IPEndPoint)socket.RemoteEndPoint!;
        NetworkStream network = new(socket, ownsSocket: true);
        return _tls is { Options.Enabled: true }
            ? await _tls.ConnectAsync(network, remote, server, cancellationToken)
            : new PeerStream(network, remote);
    }

    public Task LogInAsync(PeerStream stream, CancellationToken cancellationToken) =>
        _sasl?.LogInAsync(stream, cancellationToken) ?? Task.CompletedTask;

    /// <summary>Authenticates an election connection whose greeting has claimed the id <paramref name="server"/>.</summary>
    public async Task AuthenticateVoterAsync(PeerStream stream, long server, CancellationToken cancellationToken)
    {
        CheckServerId(stream, server);
        if (_sasl is not null && (_sasl.IsRequired || await SendsSoonAsync(stream, cancellationToken)))
            await _sasl.AcceptAsync(stream, cancellationToken);
    }

    /// <summary>Whether the peer's certificate contains a server's host. A wildcard does not count, because ensembles can share one.</summary>
    public bool Identifies(PeerStream stream, long server)
    {
        try
        {
            return stream.Certificate is { } certificate && _tls!.NamesExactly(certificate, server);
        }
        catch (CryptographicException)
        {
            // The certificate's names are malformed, or it was disposed with its connection.
            return false;
        }
    }

    /// <summary>Logs a failed outgoing handshake as a warning, because unlike an unreachable peer it points to a configuration error.</summary>
    public void ReportElectionFailure(long server, string reason) => _log?.ElectionHandshakeFailed(server, reason);

    private static string Describe(bool isAccepted, bool isUsed, bool isRequired) =>
        !isAccepted ? "off" : !isUsed ? "accepted but not used" : isRequired ? "required" : "used but not required";

    /// <summary>
    /// Whether the peer sends data soon after its greeting, as it does if it uses SASL. A peer without SASL may stay silent until it
    /// receives a vote.
    /// </summary>
    private static async Task<bool> SendsSoonAsync(PeerStream stream, CancellationToken cancellationToken)
    {
        using TimeLimit wait = new(OptionalSaslWait, TimeProvider.System, cancellationToken);
        try
        {
            return await stream.FillToAsync(1, wait.Token);
        }
        catch (OperationCanceledException)
        {
            // The peer stayed silent, which is allowed. The same applies if the caller's handshake timeout ended the wait early.
            return false;
        }
    }

    /// <summary>Closes a connection after a failed handshake, and rethrows a socket error as an <see cref="IOException"/>.</summary>
    private static void Close(Socket socket, PeerStream? stream, Exception failure)
    {
        stream?.Dispose();
        socket.Dispose();
        if (failure is SocketException or ObjectDisposedException)
            throw new IOException(failure.Message, failure);
    }

    /// <summary>Checks the claimed server id against the certificate. Plaintext connections (port unification) are exempt.</summary>
    private void CheckServerId(PeerStream stream, long server)
    {
        if (stream.Certificate is { } certificate && _tls?.CheckServerId(certificate, server) is { } rejection)
            throw new PeerAuthenticationException(rejection);
    }
}
