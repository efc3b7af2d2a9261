using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;

namespace Coordination.Server.Network;

/// <summary>Runs TLS handshakes between members and checks the names in their certificates.</summary>
internal sealed class PeerTls(QuorumTlsOptions options, TlsCertificates certificates)
{
    private const string NameAdvice = "Add the name to the certificate, or set ssl.quorum.hostnameVerification=false";

    private volatile MemberNames _names = new();

    public QuorumTlsOptions Options => options;

    public TlsCertificates Certificates => certificates;

    public void SetMembers(QuorumConfiguration? committed, QuorumConfiguration? proposed) => _names = new MemberNames(committed, proposed);

    public Task WatchCertificatesAsync(CancellationToken cancellationToken) => certificates.WatchAsync(cancellationToken);

    /// <summary>Runs the handshake of an incoming connection. The peer's id is not known yet, so any member's host is acceptable.</summary>
    public Task<PeerStream> AcceptAsync(NetworkStream network, IPEndPoint remote, CancellationToken cancellationToken)
    {
        (TlsMaterial material, TlsConnection connection) = certificates.Begin(remote, () => network.Socket.Shutdown(SocketShutdown.Both));
        Validator validator = new(material, options.ClientCertificates == ClientCertificates.Need, CheckName);
        SslServerAuthenticationOptions handshake = material.CreateHandshake();
        if (handshake.ClientCertificateRequired)
            handshake.RemoteCertificateValidationCallback = connection.Observe(material, validator.Validate);
        return HandshakeAsync(network, remote, validator, tls => tls.AuthenticateAsServerAsync(handshake, cancellationToken));

        string? CheckName(X509Certificate2 certificate) => !options.VerifyHostNames || !options.VerifyIncomingHostNames
            || _names.NamesAnyMember(certificate) || MemberNames.NamesAddress(certificate, remote.Address)
                ? null
                : $"{Describe(certificate)} contains neither a host from the member list nor the peer's address. "
                    + "If it is a new member, run 'coordination members add'. Otherwise, add the member's host to its certificate";
    }

    public Task<PeerStream> ConnectAsync(NetworkStream network, IPEndPoint remote, long server, CancellationToken cancellationToken)
    {
        (TlsMaterial material, TlsConnection connection) = certificates.Begin(remote, () => network.Socket.Shutdown(SocketShutdown.Both));
        Validator validator = new(material, isRequired: true, CheckName);
        string serverName = _names.HostsOf(server).FirstOrDefault(static host => Uri.CheckHostName(host) == UriHostNameType.Dns) ?? "";
        SslClientAuthenticationOptions handshake = material.CreateOutgoingHandshake(serverName, connection.Observe(material, validator.Validate));
        return HandshakeAsync(network, remote, validator, tls => tls.AuthenticateAsClientAsync(handshake, cancellationToken));

        string? CheckName(X509Certificate2 certificate) => CheckServerId(certificate, server)
            ?? (!options.VerifyHostNames || _names.NamesMember(certificate, server, allowWildcards: true)
                || MemberNames.NamesAddress(certificate, remote.Address)
                    ? null
                    : $"{Describe(certificate)} contains neither the host of {Describe(server)} nor the peer's address. {NameAdvice}");
    }

    /// <summary>
    /// Checks that a certificate contains the host of the given server, if the options require that. Returns the reason for rejection, or
    /// null. Wildcard names are not accepted, because one wildcard could match every member.
    /// </summary>
    public string? CheckServerId(X509Certificate2 certificate, long server) =>
        !options.BindCertificateToServerId || NamesExactly(certificate, server)
            ? null
            : $"{Describe(certificate)} does not contain the host of {Describe(server)}, as coordination.bindCertificateToServerId requires";

    public bool NamesExactly(X509Certificate2 certificate, long server) => _names.NamesMember(certificate, server, allowWildcards: false);

    private static async Task<PeerStream> HandshakeAsync(Stream network, IPEndPoint remote, Validator validator, Func<SslStream, Task> run)
    {
        TlsStream tls = new(network);
        try
        {
            await run(tls);
            return new PeerStream(tls, remote) { Certificate = tls.RemoteCertificate as X509Certificate2 };
        }
        catch (Exception e)
        {
            await tls.DisposeAsync();
            if (e is OperationCanceledException)
                throw;

            // Malformed input surfaces as many exception types, and none of them may stop the server.
            string reason = validator.Rejection ?? $"{e.GetBaseException().Message.TrimEnd('.')}. Check the peer's log, and compare the "
                + (e is IOException ? "members' sslQuorum and portUnification settings" : "members' certificates and ssl.quorum.* settings");
            throw new PeerAuthenticationException($"the TLS handshake failed: {reason}", e);
        }
    }

    private static string Describe(X509Certificate2 certificate) =>
        $"the certificate '{string.Concat(certificate.Subject.Take(200).Select(static c => char.IsControl(c) ? '?' : c))}'";

    private string Describe(long server) =>
        Invariant($"server {server} ({string.Join(", ", _names.HostsOf(server).DefaultIfEmpty("not a member"))})");

    /// <summary>Validates the certificate of one handshake and keeps the reason for a rejection, which .NET does not report.</summary>
    private sealed class Validator(TlsMaterial material, bool isRequired, Func<X509Certificate2, string?> checkName)
    {
        public string? Rejection { get; private set; }

        /// <summary>
        /// Validates the peer's certificate. .NET's name mismatch error is ignored, because the names are checked against the member list
        /// instead.
        /// </summary>
        public bool Validate(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
        {
            if (certificate is not X509Certificate2 peer || chain is null)
                Rejection = certificate is null && !isRequired ? null : "the peer presented no certificate";
            else if (errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors) && !material.IsTrustedPeer(chain, out X509ChainStatusFlags why))
                Rejection = $"{Describe(peer)} is not trusted ({why}). Check ssl.quorum.trustStore, and the certificate's dates and key usages";
            else
                Rejection = checkName(peer);
            return Rejection is null;
        }
    }
}
