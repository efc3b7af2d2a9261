using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using Coordination.Server.Network;
using Coordination.Server.Operations;
using Coordination.Testing;

namespace Coordination.Server.Tests.Security;

public sealed class KeytoolTests : IDisposable
{
    private const string Keytool = "/usr/bin/keytool";
    private readonly TempDirectory _directory = new();
    private readonly TestAuthority _authority = new();

    public void Dispose()
    {
        _authority.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData("JKS", "a.jks")]
    [InlineData("PKCS12", "b.p12")]
    public async Task The_server_loads_a_key_store_written_by_Java_keytool(string type, string name)
    {
        Peers.Require(Peer.Apache);
        File.WriteAllBytes(_directory.Combine("source.p12"), _authority.Issue("CN=a").Export(X509ContentType.Pkcs12, "secret"));
        File.WriteAllText(_directory.Combine("root.pem"), _authority.Root.ExportCertificatePem());
        string store = _directory.Combine(name);
        await RunAsync("-importkeystore", "-noprompt", "-srckeystore", _directory.Combine("source.p12"), "-srcstoretype", "PKCS12",
            "-srcstorepass", "secret", "-destkeystore", store, "-deststoretype", type, "-deststorepass", "secret");
        await RunAsync("-importcert", "-noprompt", "-alias", "root", "-file", _directory.Combine("root.pem"), "-keystore", store,
            "-storetype", type, "-storepass", "secret");

        CertificateStoreFile file = new() { Location = store, Password = "secret" };
        X509Certificate2Collection all = CertificateFiles.Load(file);
        Assert.Equal([("CN=Test Root", false), ("CN=a", true)], all.Select(static one => (one.Subject, one.HasPrivateKey)).Order());

        file.Password = "canary";
        ServerConfigurationException rejection = Assert.Throws<ServerConfigurationException>(() => CertificateFiles.Load(file));
        Assert.Contains(store, rejection.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("canary", rejection.Message, StringComparison.Ordinal);
        if (type == "JKS")
            AssertEveryDamageIsNoticed(File.ReadAllBytes(store));
    }

    private static void AssertEveryDamageIsNoticed(byte[] store)
    {
        for (int length = 0; length < store.Length; length += 7)
            Assert.Throws<InvalidDataException>(() => JavaKeyStore.Load(store.AsSpan(0, length), "secret"));
        for (int at = 0; at < store.Length; at += 5)
        {
            byte[] damaged = [.. store];
            damaged[at] ^= 0x40;
            Assert.Throws<InvalidDataException>(() => JavaKeyStore.Load(damaged, "secret"));
        }
    }

    private static async Task RunAsync(params string[] arguments)
    {
        ProcessResult result = await ProcessRunner.RunAsync(
            Keytool, arguments, new ProcessOptions { Timeout = Hang.Limit }, TestContext.Current.CancellationToken);
        Assert.True(result.ExitCode == 0, result.Everything);
    }
}
