using System.ComponentModel;
using System.Formats.Asn1;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Threading;

namespace Coordination.Server.Network;

/// <summary>The server side of the TLS handshake with clients. Handshakes are limited in duration and in number.</summary>
/// <param name="slots">The handshakes in progress on all client ports.</param>
/// <param name="events">Receives the reason for each failed handshake.</param>
internal sealed class ClientTlsHandshake(
    ServerTlsOptions options, TlsCertificates certificates, HandshakeSlots slots, IConnectionEvents events, TimeProvider time)
{
    /// <summary>The first byte of a TLS connection. No plaintext frame starts with it, because the frame would be too long.</summary>
    private const byte HandshakeRecord = 0x16;

    /// <summary>Runs the handshake if the client starts one, and otherwise serves plain text (port unification).</summary>
    public async Task<SecuredStream> DetectAsync(Socket socket, IPEndPoint remote, CancellationToken stopping)
    {
        using TimeLimit limit = new(options.DetectionTimeout, time, stopping);
        return await PeekAsync(socket, limit.Token) == HandshakeRecord
            ? await AcceptAsync(socket, remote, stopping)
            : new SecuredStream(new NetworkStream(socket, ownsSocket: true));
    }

    /// <exception cref="IOException">The handshake failed.</exception>
    public async Task<SecuredStream> AcceptAsync(Socket socket, IPEndPoint remote, CancellationToken stopping)
    {
        TlsStream tls = new(new NetworkStream(socket, ownsSocket: true));
        try
        {
            if (await AuthenticateAsync(socket, tls, remote, stopping) && TryReadCertificate(tls, remote, out ClientCertificate? client))
                return new SecuredStream(tls, client);
            throw new IOException("The TLS handshake failed.");
        }
        catch
        {
            socket.Close(0);
            await tls.DisposeAsync();
            throw;
        }
    }

    /// <returns>The first byte, which stays in the socket, or -1 at the end of the stream.</returns>
    private static async Task<int> PeekAsync(Socket socket, CancellationToken cancellationToken)
    {
        var first = new byte[1];
        return await socket.ReceiveAsync(first, SocketFlags.Peek, cancellationToken) == 0 ? -1 : first[0];
    }

    /// <summary>
    /// Whether the client's certificate, if any, contains the client's IP address. Host names are not matched, because the client may
    /// control the answer to a reverse DNS lookup.
    /// </summary>
    private static bool ContainsAddress(X509Certificate2? certificate, IPEndPoint remote) =>
        certificate is null || certificate.MatchesHostname(remote.Address.ToString(), allowWildcards: false, allowCommonName: false);

    private async Task<bool> AuthenticateAsync(Socket socket, SslStream tls, IPEndPoint remote, CancellationToken stopping)
    {
        using TimeLimit limit = new(options.HandshakeTimeout, time, stopping);
        try
        {
            // Wait for the client's first byte before taking a handshake slot, so that silent sockets cannot use up the slots.
            if (await PeekAsync(socket, limit.Token) < 0)
                return false;

            using IDisposable? slot = slots.TryTake(() => socket.Close(0));
            if (slot is null)
                return Fail(remote, "too many handshakes are in progress");

            await tls.AuthenticateAsServerAsync(certificates.Current.CreateHandshake(), limit.Token);
            return !options.ChecksClientAddress || ContainsAddress(tls.RemoteCertificate as X509Certificate2, remote)
                || Fail(remote, "the client certificate does not contain the client's IP address");
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            return Fail(remote, $"timed out after {options.HandshakeTimeout}");
        }
        catch (Exception e) when (e is not (SocketException or ObjectDisposedException or OperationCanceledException))
        {
            // Also catches exceptions thrown by the application's ConfigureHandshake option and by the TLS callbacks that it installs.
            return Fail(remote, e.InnerException is null or Win32Exception ? e.Message : $"{e.Message} {e.InnerException.Message}");
        }
    }

    private bool TryReadCertificate(SslStream tls, IPEndPoint remote, out ClientCertificate? client)
    {
        client = null;
        try
        {
            if (tls.RemoteCertificate is X509Certificate2 certificate)
                client = new(DistinguishedName.ToRfc2253(certificate.SubjectName.RawData), ClientCertificate.KeyOf(certificate));
            return true;
        }
        catch (AsnContentException e)
        {
            return Fail(remote, $"cannot read the subject of the client certificate: {e.Message}");
        }
    }

    private bool Fail(IPEndPoint remote, string reason)
    {
        events.HandshakeFailed(remote, reason);
        return false;
    }
}
