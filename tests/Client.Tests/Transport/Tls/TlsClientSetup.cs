using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public abstract class TlsClientSetup : IDisposable
{
    protected TempDirectory Files { get; } = new();

    protected TestAuthority Authority { get; } = new();

    public void Dispose()
    {
        Authority.Dispose();
        Files.Dispose();
    }

    protected static async Task UseAsync(CoordinationClient client)
    {
        IReadOnlyList<ClientInfo> identities = await client.WhoAmIAsync(Cancellation);
        byte[] data = new byte[300_000];
        new Random(7).NextBytes(data);
        ZnodePath path = "/" + Guid.NewGuid().ToString("N");
        await client.CreateAsync(path, data, new() { Acl = Acl.Creator }, Cancellation);
        Znode?[] read = await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => client.TryGetAsync(path, Cancellation).AsTask()));

        Assert.Contains(new ClientInfo("x509", "CN=ann,O=Example"), identities);
        Assert.All(read, znode => Assert.True(znode!.Data.Span.SequenceEqual(data)));
    }

    protected void Enable(CoordinationOptions options, string file)
    {
        options.Tls.Enabled = true;
        options.Tls.CertificateFile = Files.Combine(file);
        options.Tls.KeyPassword = "secret";
        options.Tls.AuthoritiesFile = Files.Combine("ca.pem");
    }

    protected void WriteClient(string file)
    {
        using X509Certificate2 client = Authority.Issue("CN=ann,O=Example", use: TestAuthority.ClientUse);
        if (file.EndsWith(".pem", StringComparison.Ordinal))
            TestAuthority.WritePem(Files.Combine(file), client, "secret");
        else
            File.WriteAllBytes(Files.Combine(file), client.Export(X509ContentType.Pkcs12, "secret"));
        File.WriteAllText(Files.Combine("ca.pem"), Authority.Root.ExportCertificatePem() + "\n");
    }
}
