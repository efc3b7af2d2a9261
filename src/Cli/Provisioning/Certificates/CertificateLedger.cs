using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Serialization;
using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server.Network;

namespace Coordination.Cli.Certificates;

/// <summary>The public facts of a certificate.</summary>
/// <param name="Key">The SHA-256 hash of its public key, by which servers revoke it.</param>
internal sealed record KnownCertificate(string Key, string Identity, DateTimeOffset Expires)
{
    [JsonIgnore]
    public bool IsRevoked { get; init; }

    [JsonIgnore]
    public bool IsValid => !IsRevoked && Expires > DateTimeOffset.UtcNow;

    public static KnownCertificate Of(X509Certificate2 certificate) => new(
        Convert.ToHexStringLower(SHA256.HashData(certificate.PublicKey.ExportSubjectPublicKeyInfo())),
        Applications.Identity.OfSubject(DistinguishedName.ToRfc2253(certificate.SubjectName.RawData)),
        new(certificate.NotAfter.ToUniversalTime()));

    public static KnownCertificate OfPem(string pem)
    {
        using var certificate = X509Certificate2.CreateFromPem(pem);
        return Of(certificate);
    }
}

/// <summary>The issued and the revoked certificates. They are stored in the ensemble, so that revoking one needs no file.</summary>
internal static class CertificateLedger
{
    public static readonly ZnodePath IssuedPath = new("/zookeeper/certificates");
    public static readonly ZnodePath RevokedPath = new("/zookeeper/revoked");

    // Only the superuser can change such an entry, even on a server without inherited ACLs. Its parent's ACL decides who can list it.
    private static readonly CreateOptions Entry = new() { Acl = Acl.ReadOnly };

    /// <summary>Returns the recorded certificates, oldest first.</summary>
    public static Task<List<KnownCertificate>> ReadAsync(ICoordinationClient client, CancellationToken cancellationToken) =>
        ReadAsync(client, [], cancellationToken);

    /// <summary>Returns the recorded certificates, oldest first, followed by those in the files that are not recorded.</summary>
    public static async Task<List<KnownCertificate>> ReadAsync(
        ICoordinationClient client, IEnumerable<string?> files, CancellationToken cancellationToken)
    {
        await client.SyncAsync(IssuedPath, cancellationToken);
        HashSet<string> revoked = new(await ListAsync(client, RevokedPath, cancellationToken), StringComparer.Ordinal);
        List<Znode?> records = await SubtreeWalker
            .PipelineAsync(
                await ListAsync(client, IssuedPath, cancellationToken), key => client.TryGetAsync(IssuedPath / key, cancellationToken).AsTask())
            .ToListAsync(cancellationToken);
        return
        [
            .. records.OfType<Znode>().OrderBy(static record => record.Stat.Czxid)
                .Select(static record => record.Read(LedgerJson.Default.KnownCertificate))
                .Concat(files.Select(CertificateFile.TryDescribe)).OfType<KnownCertificate>()
                .DistinctBy(static certificate => certificate.Key, StringComparer.Ordinal)
                .Select(certificate => certificate with { IsRevoked = revoked.Contains(certificate.Key) }),
        ];
    }

    public static async Task ProtectAsync(Administration admin, CancellationToken cancellationToken)
    {
        await admin.Acls.ProtectAsync(IssuedPath, admin.RecordAcl, cancellationToken);
        await admin.Acls.ProtectAsync(RevokedPath, admin.RecordAcl, cancellationToken);
    }

    public static async Task RecordAsync(Administration admin, KnownCertificate certificate, CancellationToken cancellationToken)
    {
        await ProtectAsync(admin, cancellationToken);
        await AddAsync(admin, IssuedPath / certificate.Key, ZnodeData.Json(certificate, LedgerJson.Default.KnownCertificate), cancellationToken);
    }

    public static async Task RevokeAsync(Administration admin, IEnumerable<KnownCertificate> certificates, CancellationToken cancellationToken)
    {
        await ProtectAsync(admin, cancellationToken);
        foreach (KnownCertificate certificate in certificates)
        {
            // Revoke first. Otherwise, an interruption could leave this certificate recorded as its holder's newest.
            await AddAsync(admin, RevokedPath / certificate.Key, default, cancellationToken);
            await RecordAsync(admin, certificate, cancellationToken);
        }
    }

    private static async Task AddAsync(Administration admin, ZnodePath path, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        if (await admin.Client.ExistsAsync(path, cancellationToken) is null)
            await admin.Client.CreateAsync(path, data, Entry, cancellationToken);
    }

    private static async Task<IReadOnlyList<string>> ListAsync(ICoordinationClient client, ZnodePath path, CancellationToken cancellationToken) =>
        await client.ExistsAsync(path, cancellationToken) is null ? [] : (await client.GetChildrenAsync(path, cancellationToken)).Names;
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(KnownCertificate))]
internal sealed partial class LedgerJson : JsonSerializerContext;
