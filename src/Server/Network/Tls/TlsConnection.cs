using System.Formats.Asn1;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Coordination.Server.Network;

/// <summary>
/// Remembers which authorities an open connection relies on. A changed trust store affects only later handshakes, so that a wrong file
/// disconnects no client. These records let the administrator end the earlier connections too.
/// </summary>
internal sealed class TlsConnection(TlsCertificates port, string? ownAuthority, EndPoint? remote, Action close)
{
    // A stream passes through several owners. With weak keys, none of them has to remove its record.
    private static readonly ConditionalWeakTable<SslStream, TlsConnection> Records = [];

    private volatile Action _close = close;

    public string Subject { get; private set; } = "";

    public string Address => (remote as IPEndPoint)?.Address is { } ip ? (ip.IsIPv4MappedToIPv6 ? ip.MapToIPv4() : ip).ToString() : "";

    /// <summary>The key of the trusted certificate that admitted the peer, or null if the host's own callback admitted it.</summary>
    public string? Authority { get; private set; }

    /// <summary>The key of the authority of the certificate that this server presented, or null if the trust store did not contain it.</summary>
    public string? OwnAuthority => ownAuthority;

    /// <summary>Between members, both certificates count. Each follower can then renew its own link, so the leader never loses all at once.</summary>
    public bool IsUntrusted => IsRemoved(Authority) || (port.Quorum is not null && IsRemoved(ownAuthority));

    private TlsCertificates Port => port;

    /// <summary>Returns the open connections of a port whose peers presented a certificate.</summary>
    public static TlsConnection[] On(TlsCertificates port) =>
        [.. from entry in Records where entry.Value.Port == port && entry.Key.IsAuthenticated select entry.Value];

    /// <summary>Sets how to close a connection whose socket has a new owner.</summary>
    public static void Transfer(SslStream stream, Action close)
    {
        if (Records.TryGetValue(stream, out TlsConnection? connection))
            connection._close = close;
    }

    /// <summary>Ends the connection as a network failure would. Its owner notices that and cleans up.</summary>
    public void Close()
    {
        try
        {
            _close();
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has already ended.
        }
    }

    /// <summary>Extends a handshake's validation. The added checks throw, because that is how their reason reaches the log.</summary>
    public RemoteCertificateValidationCallback Observe(TlsMaterial material, RemoteCertificateValidationCallback? validate) =>
        (sender, certificate, chain, errors) =>
        {
            bool isAccepted = validate?.Invoke(sender, certificate, chain, errors) ?? errors == SslPolicyErrors.None;
            if (!isAccepted || certificate is not X509Certificate2 peer)
                return isAccepted;

            (Subject, Authority) = (SubjectOf(peer), material.AuthorityOf(chain));
            if (!port.Current.AllowsSubject(Subject, errors == SslPolicyErrors.None ? chain : null))
                throw new AuthenticationException($"'{Subject}' is the superuser, but its authority is not in coordination.superUserTrustStore");

            // Record it before the check. A slow handshake then either fails here or is found by the next listing.
            Records.AddOrUpdate((SslStream)sender, this);
            return IsRemoved(Authority) ? throw new AuthenticationException("the certificate's authority was removed during the handshake") : true;
        };

    private static string SubjectOf(X509Certificate2 certificate)
    {
        try
        {
            return DistinguishedName.ToRfc2253(certificate.SubjectName.RawData);
        }
        catch (AsnContentException)
        {
            // Such a subject grants no identity.
            return "";
        }
    }

    private bool IsRemoved(string? authority) => authority is not null && !port.Current.Trusts(authority);
}
