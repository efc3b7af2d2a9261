using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Coordination.Cli.Servers;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Ensembles;

/// <summary>The checks of <c>doctor</c> for certificates, encryption, the AdminServer and the ACL of the root.</summary>
internal static class SecurityChecks
{
    private const Permissions Changes = Permissions.Write | Permissions.Create | Permissions.Delete | Permissions.Admin;

    public static IEnumerable<Finding> OwnCertificates(TlsOptions tls, DateTimeOffset now)
    {
        List<(string Name, DateTimeOffset? Expiry)> certificates = [];
        if (tls.Enabled)
        {
            SslClientAuthenticationOptions files = AdminHttp.ReadTls(tls);
            if (files.ClientCertificateContext is { } own)
                certificates.Add(($"The client certificate {tls.CertificateFile}", ExpiryOf(own.TargetCertificate)));

            // A bundle may contain retired roots, so check only the root that expires last.
            if (files.CertificateChainPolicy is { } trust)
                certificates.Add(($"The certificate authority in {tls.AuthoritiesFile}", trust.CustomTrustStore.Max(ExpiryOf)));
        }

        return ServerCertificates.Check(certificates, now);
    }

    public static IEnumerable<Finding> Encryption(EnsembleStatus status, TlsOptions tls)
    {
        if (!tls.Enabled && status.Servers.Any(static server =>
            server.Problem is null && HostPort.TryParse(server.Address, out HostPort address) && !EnsemblePlan.IsLoopback(address.Host)))
        {
            yield return new(Severity.Warning, "encryption",
                "The servers accept clients without TLS, so data and passwords cross the network unencrypted.",
                "Set secureClientPort, move the clients to it, and remove clientPort.");
        }

        if (tls.Enabled && PlainMember(status) is { } member)
        {
            yield return new(
                Severity.Warning, "encryption", Invariant($"Member {member.Id} also accepts clients without TLS, on {member.ClientAddress}."),
                "Remove the client address from the member list once all clients use TLS.");
        }
    }

    public static async Task<Finding[]> RootAclAsync(
        ICoordinationClient client, CoordinationOptions options, EnsembleStatus status, CancellationToken cancellationToken)
    {
        ZnodeAcl acl;
        try
        {
            acl = await client.GetAclAsync(ZnodePath.Root, cancellationToken);
        }
        catch (AccessDeniedException)
        {
            return [new(Severity.Note, "skipped", "The ACL of / was not checked, because this identity may not read it.",
                "Run the check as the superuser.")];
        }

        if (!acl.Entries.Any(static entry => entry.Scheme == "world" && (entry.Permissions & Changes) != Permissions.None))
            return [];

        // A silent member would delay each attempt.
        string[] answering = [.. from server in status.Servers where server.Role != ServerRole.Unreachable select server.Address];
        string servers = answering is [] ? options.ConnectionString : string.Join(',', answering);
        bool? isOpen = options.Tls.Enabled && PlainMember(status) is not null ? true : await AccessTrial.RunAsync(
            () => AdmitsAnonymousClientsAsync(options, servers, cancellationToken),
            async () => (await client.GetEnsembleStatusAsync(new() { Timeout = options.ConnectTimeout }, cancellationToken)).HasQuorum);
        if (isOpen is null)
            return [new(Severity.Note, "skipped", "Anonymous access to / was not checked, because the servers did not answer.", "Repeat the command.")];

        return isOpen.Value
            ? [new(Severity.Warning, "root-acl", "Any client can change / without authenticating, and so create or delete top-level znodes.",
                "Set up a superuser, then restrict the ACL of / with 'coordination acl', or require client certificates.")]
            : [new(Severity.Note, "root-acl", "Clients must authenticate, and each one that does can change /.",
                "To keep applications apart, add each with 'coordination app add', or set ACLs with 'coordination acl'.")];
    }

    private static DateTimeOffset ExpiryOf(X509Certificate2 certificate) => new(certificate.NotAfter.ToUniversalTime());

    private static QuorumMember? PlainMember(EnsembleStatus status) =>
        status.Configuration?.Members.FirstOrDefault(static member => member.ClientAddress is not null);

    /// <summary>Tests for anonymous access by attempting a read without the client certificate and the credentials.</summary>
    private static async Task<bool> AdmitsAnonymousClientsAsync(CoordinationOptions own, string servers, CancellationToken cancellationToken)
    {
        if (own is { Tls.CertificateFile: null, Credentials.Count: 0, Sasl.Mechanism: SaslMechanism.None })
            return true;

        await using var anonymous = new CoordinationClient(new()
        {
            ConnectionString = servers,
            OperationTimeout = own.ConnectTimeout,
            Tls = new() { Enabled = own.Tls.Enabled, AuthoritiesFile = own.Tls.AuthoritiesFile, ServerName = own.Tls.ServerName },
        });
        try
        {
            // First check with a status request, which fails at once if the server requires a client certificate. Opening a session would
            // retry the rejected TLS handshake until the timeout.
            if (own.Tls.Enabled
                && !(await anonymous.GetEnsembleStatusAsync(new() { Timeout = own.ConnectTimeout }, cancellationToken)).HasQuorum)
                return false;
            await anonymous.ExistsAsync(ZnodePath.Root, cancellationToken);
            return true;
        }
        catch (AccessDeniedException)
        {
            // Reading the root was denied, but the server did grant the anonymous client a session.
            return true;
        }
        catch (CoordinationException)
        {
            return false;
        }
    }
}
