using System.Net;
using System.Security.Cryptography.X509Certificates;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

/// <summary>The key stores, trust store and JAAS file of an ensemble, in the formats that an Apache ZooKeeper deployment uses.</summary>
internal sealed class MemberCredentials : IDisposable
{
    /// <summary>The common prefix of the key store password and the SASL password.</summary>
    public const string Secret = "canary";

    private const string Module = "org.apache.zookeeper.server.auth.DigestLoginModule required";

    private readonly TempDirectory _directory = new("credentials-");
    private readonly TestAuthority _authority = new();

    public MemberCredentials()
    {
        File.WriteAllText(_directory.Combine("trust.pem"), _authority.Root.ExportCertificatePem() + "\n");
        File.WriteAllText(_directory.Combine("jaas.conf"), $$"""
            QuorumServer { {{Module}} user_peer="{{Secret}}-sasl"; };
            QuorumLearner { {{Module}} username="peer" password="{{Secret}}-sasl"; };
            """);
    }

    public IReadOnlyDictionary<string, string> SystemProperties =>
        new Dictionary<string, string> { ["java.security.auth.login.config"] = _directory.Combine("jaas.conf") };

    public string KeyStoreOf(MemberProcess member) => _directory.Combine($"{member.Id}.p12");

    /// <summary>
    /// Writes a member's key store and <c>zoo.cfg</c> for stage 1, 2 or 3 of enabling TLS and SASL. Each stage is one rolling restart, and
    /// stage 3 makes both mandatory.
    /// </summary>
    public void Configure(MemberProcess member, int round, params string[] moreLines)
    {
        string keyStore = KeyStoreOf(member);
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Parse(member.Host));
        using X509Certificate2 certificate = _authority.Issue($"CN=member{member.Id}", request => request.CertificateExtensions.Add(names.Build()));
        File.WriteAllBytes(keyStore, certificate.Export(X509ContentType.Pkcs12, $"{Secret}-store"));
        member.WriteConfiguration();
        File.AppendAllLines(member.ConfigurationFile,
        [
            $"ssl.quorum.keyStore.location={keyStore}",
            $"ssl.quorum.keyStore.password={Secret}-store",
            $"ssl.quorum.trustStore.location={_directory.Combine("trust.pem")}",
            Switch("portUnification", round is 1 or 2),
            Switch("sslQuorum", round >= 2),
            Switch("quorum.auth.enableSasl", round >= 1),
            Switch("quorum.auth.learnerRequireSasl", round >= 2),
            Switch("quorum.auth.serverRequireSasl", round >= 3),
            .. moreLines,
        ]);
    }

    /// <summary>Reads every credential file, so that a test can show that none was changed.</summary>
    public IEnumerable<string> Contents() =>
        Directory.GetFiles(_directory.Path).Order(StringComparer.Ordinal).Select(static file => Convert.ToBase64String(File.ReadAllBytes(file)));

    public void Dispose()
    {
        _authority.Dispose();
        _directory.Dispose();
    }

    private static string Switch(string key, bool isOn) => $"{key}={(isOn ? "true" : "false")}";
}
