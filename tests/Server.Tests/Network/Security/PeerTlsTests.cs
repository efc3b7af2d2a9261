using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Network;
using Coordination.Server.Tests.Network.Tls;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Network.Security;

public sealed class PeerTlsTests : IDisposable
{
    private readonly PeerPair _pair = new PeerPair().WithTls();

    private QuorumTlsOptions Learner => _pair.Learner.QuorumTls;

    private QuorumTlsOptions Leader => _pair.Leader.QuorumTls;

    public void Dispose() => _pair.Dispose();

    [Theory]
    [InlineData(SslProtocols.Tls12)]
    [InlineData(SslProtocols.Tls12 | SslProtocols.Tls13)]
    public async Task Members_connect_over_TLS_without_any_DNS_lookup(SslProtocols protocols)
    {
        Learner.Protocols = protocols;
        Assert.True(await _pair.WithSasl().ConnectsAsync(), _pair.Log.ToString());
    }

    [Theory]
    [InlineData(0, 1, true)]
    [InlineData(1, 0, true)]
    [InlineData(1, 2, true)]
    [InlineData(2, 1, true)]
    [InlineData(2, 3, true)]
    [InlineData(3, 2, true)]
    [InlineData(1, 3, false)]
    [InlineData(0, 3, false)]
    [InlineData(2, 0, false)]
    public async Task Members_connect_if_they_are_at_most_one_step_apart_in_the_rolling_upgrade_to_TLS(
        int learnerRound, int leaderRound, bool connects)
    {
        (Learner.Enabled, Learner.PortUnification) = (learnerRound >= 2, learnerRound is 1 or 2);
        (Leader.Enabled, Leader.PortUnification) = (leaderRound >= 2, leaderRound is 1 or 2);
        Assert.Equal(connects, await _pair.ConnectsAsync());
    }

    [Theory]
    [InlineData("zk1.test.invalid", true)]
    [InlineData("ZK3.test.invalid", true)]
    [InlineData("*.test.invalid", true)]
    [InlineData("127.0.0.1", true)]
    [InlineData("127.0.0.9", false)]
    [InlineData("web.test.invalid", false)]
    [InlineData("localhost", false)]
    public async Task Certificate_of_an_incoming_peer_must_name_a_member_host_or_the_peer_address(string name, bool connects)
    {
        Learner.Certificate = PeerPair.Issue(_pair.Authority, name);
        Assert.Equal(connects, await _pair.ConnectsAsync());
        Leader.VerifyIncomingHostNames = false;
        Assert.True(await _pair.ConnectsAsync());
    }

    [Fact]
    public async Task Outgoing_connection_requires_a_certificate_that_names_the_host_of_the_target_member()
    {
        Leader.Certificate = PeerPair.Issue(_pair.Authority, "zk3.test.invalid");
        Learner.VerifyIncomingHostNames = false;
        await _pair.AssertRejectedAsync("neither the host of server 2 (zk2.test.invalid)");
        Learner.VerifyHostNames = false;
        Assert.True(await _pair.ConnectsAsync());
    }

    [Fact]
    public async Task Common_name_is_used_only_if_the_certificate_has_no_alternative_names()
    {
        Learner.Certificate = _pair.Authority.Issue("CN=zk1.test.invalid", static _ => { });
        Assert.True(await _pair.ConnectsAsync());
        Learner.Certificate = _pair.Authority.Issue("CN=zk1.test.invalid", static request =>
        {
            SubjectAlternativeNameBuilder names = new();
            names.AddIpAddress(IPAddress.Parse("127.0.0.9"));
            request.CertificateExtensions.Add(names.Build());
        });
        await _pair.AssertRejectedAsync("If it is a new member, run 'coordination members add'");
    }

    [Fact]
    public async Task Certificate_of_a_new_member_is_accepted_once_a_reconfiguration_adds_that_member()
    {
        Learner.Certificate = PeerPair.Issue(_pair.Authority, "zk4.test.invalid");
        PeerSecurity leader = _pair.Create(_pair.Leader);
        Assert.False(await _pair.ConnectsAsync(leader));
        leader.SetMembers(_pair.Leader.Ensemble.Members!, QuorumConfiguration.Parse("server.2=zk2.test.invalid:3:4\nserver.4=zk4.test.invalid:7:8"));
        Assert.True(await _pair.ConnectsAsync(leader));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Untrusted_expired_and_single_purpose_certificates_are_rejected(bool ofLearner)
    {
        (QuorumTlsOptions side, string host) = ofLearner ? (Learner, "zk1.test.invalid") : (Leader, "zk2.test.invalid");
        Learner.VerifyHostNames = Leader.VerifyHostNames = false;
        using TestAuthority sameName = new();
        side.Certificate = PeerPair.Issue(sameName, host);
        side.Intermediates.Add(sameName.Root);
        await _pair.AssertRejectedAsync("is not trusted");
        side.Intermediates.Clear();
        side.Certificate = PeerPair.Issue(_pair.Authority, host, until: -1);
        await _pair.AssertRejectedAsync("NotTimeValid");
        side.Certificate = PeerPair.Issue(_pair.Authority, host, ofLearner ? TestAuthority.ServerUse : TestAuthority.ClientUse);
        await _pair.AssertRejectedAsync("NotValidForUsage");
    }

    [Fact]
    public async Task Peer_without_a_certificate_is_rejected()
    {
        using CancellationTokenSource limit = new(Hang.Limit);
        (Socket outgoing, Socket incoming) = await PeerPair.ConnectSocketsAsync();
        await using SslStream peer = new(new NetworkStream(outgoing, ownsSocket: true));
        Task handshake = peer.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions { TargetHost = "zk2.test.invalid", RemoteCertificateValidationCallback = (_, leader, _, _) => leader is not null },
            limit.Token);
        IOException error = await Assert.ThrowsAnyAsync<IOException>(() => _pair.Create(_pair.Leader).AcceptAsync(incoming, limit.Token));
        Assert.Contains("presented no certificate", error.Message, StringComparison.Ordinal);
        await handshake.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    [Fact]
    public async Task Trust_store_may_hold_an_intermediate_or_a_member_certificate()
    {
        using TestAuthority issuer = _pair.Authority.Certify("CN=Issuer");
        Learner.Certificate = PeerPair.Issue(issuer, "zk1.test.invalid");
        foreach (X509Certificate2 trusted in new[] { Learner.Certificate, issuer.Root })
        {
            Leader.TrustedRoots.Clear();
            Leader.TrustedRoots.Add(X509CertificateLoader.LoadCertificate(trusted.RawData));
            Assert.True(await _pair.ConnectsAsync(), _pair.Log.ToString());
        }

        // One CA has the trusted issuer's name but a different key. The other CA is a sibling of the trusted issuer.
        using TestAuthority sameName = _pair.Authority.Certify("CN=Issuer");
        Learner.Certificate = PeerPair.Issue(sameName, "zk1.test.invalid");
        Learner.Intermediates.Add(issuer.Root);
        await _pair.AssertRejectedAsync("the TLS handshake failed");
        Learner.Certificate = PeerPair.Issue(_pair.Authority, "zk1.test.invalid");
        Assert.False(await _pair.ConnectsAsync());
    }

    [Fact]
    public async Task Revocation_check_rejects_a_chain_whose_status_cannot_be_determined()
    {
        using TestAuthority issuer = _pair.Authority.Certify("CN=Issuer");
        Learner.Certificate = PeerPair.Issue(issuer, "zk1.test.invalid");
        Leader.TrustedRoots.Clear();
        Leader.TrustedRoots.Add(X509CertificateLoader.LoadCertificate(issuer.Root.RawData));
        Leader.CheckRevocation = true;

        await _pair.AssertRejectedAsync("is not trusted");
    }

    /// <summary>
    /// In Apache's guide, each member creates a self-signed certificate with keytool and imports those of the other members.
    /// </summary>
    [Fact]
    public async Task Self_signed_member_certificates_work()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 own = new CertificateRequest("CN=zk1.test.invalid", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        Learner.Certificate = X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null);
        await _pair.AssertRejectedAsync("is not trusted");
        Leader.TrustedRoots.Add(X509CertificateLoader.LoadCertificate(own.RawData));
        Assert.True(await _pair.ConnectsAsync(), _pair.Log.ToString());
    }

    [Theory]
    [InlineData("zk1.test.invalid", 1, true)]
    [InlineData("zk1.test.invalid", 3, false)]
    [InlineData("zk1.test.invalid", 9, false)]
    [InlineData("*.test.invalid", 1, false)]
    [InlineData("127.0.0.1", 1, false)]
    public async Task BindCertificateToServerId_admits_a_certificate_only_for_its_own_server_id(string name, long claimed, bool connects)
    {
        Learner.Certificate = PeerPair.Issue(_pair.Authority, name);
        _pair.ClaimedId = claimed;
        Assert.True(await _pair.ConnectsAsync());
        Learner.BindCertificateToServerId = Leader.BindCertificateToServerId = true;
        Assert.Equal(connects, await _pair.ConnectsAsync());
    }

    [Fact]
    public async Task Cipher_list_with_only_TLS_1_2_suites_works()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Other systems choose the suites themselves.");
        Learner.CipherSuites = Leader.CipherSuites = [TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256];
        Assert.True(await _pair.ConnectsAsync(), _pair.Log.ToString());
    }

    [Fact]
    public async Task Quorum_TLS_reloads_its_certificates_after_Kubernetes_swaps_the_secret_volume()
    {
        LinuxOnly.Require();
        using SecretVolume volume = new();
        using TestAuthority next = new("CN=Next Root");
        volume.Update(Leader.Certificate!, _pair.Authority.Root);
        Leader.Certificate = null;
        Leader.TrustedRoots.Clear();
        (Leader.KeyStore.Location, Leader.TrustStore.Location, Leader.ReloadCertificates) = (volume.KeyStore, volume.TrustStore, true);
        FakeTimeProvider time = new();
        PeerSecurity leader = _pair.Create(_pair.Leader, time);
        using CancellationTokenSource stop = new();
        Task watching = leader.WatchCertificatesAsync(stop.Token);
        Assert.True(await _pair.ConnectsAsync(leader));

        volume.Update(PeerPair.Issue(next, "zk2.test.invalid"), next.Root);
        time.Advance(TimeSpan.FromSeconds(1));
        await Eventually.HoldsAsync(() => _pair.Log.ToString().Contains("Reloaded", StringComparison.Ordinal), Hang.Limit, _pair.Log.ToString);
        Learner.TrustedRoots.Add(next.Root);
        Assert.False(await _pair.ConnectsAsync(leader));
        Learner.Certificate = PeerPair.Issue(next, "zk1.test.invalid");
        Assert.True(await _pair.ConnectsAsync(leader));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watching);
    }

    [Fact]
    public async Task Client_port_reloads_its_certificates_after_Kubernetes_swaps_the_secret_volume()
    {
        LinuxOnly.Require();
        using SecretVolume volume = new();
        using TestAuthority next = new("CN=Next Root");
        await using TlsFixture fixture = await TlsFixture.StartAsync((options, fixture) =>
        {
            volume.Update(options.Tls.Certificate!, fixture.Authority.Root);
            options.Tls.Certificate = null;
            options.Tls.TrustedRoots.Clear();
            (options.Tls.KeyStore.Location, options.Tls.TrustStore.Location) = (volume.KeyStore, volume.TrustStore);
            options.Tls.ReloadCertificates = true;
        });
        using X509Certificate2 client = next.Issue("CN=client");
        Assert.False(await fixture.IsServedAsync(client));
        volume.Update(fixture.Authority.Issue("CN=renewed"), next.Root);
        fixture.Server.Time.Advance(TimeSpan.FromSeconds(1));
        await Eventually.HoldsAsync(() => fixture.IsServedAsync(client), Hang.Limit, static () => "The new root is not trusted.");
    }

    [Fact]
    public void File_with_a_jks_extension_can_contain_PKCS12_as_keytool_writes_it()
    {
        using TempDirectory directory = new();
        CertificateStoreFile file = new() { Location = directory.Combine("keystore.jks"), Password = "secret" };
        File.WriteAllBytes(file.Location, Learner.Certificate!.Export(X509ContentType.Pkcs12, "secret"));
        Assert.True(Assert.Single(CertificateFiles.Load(file)).HasPrivateKey);
    }

    /// <summary>
    /// A mounted Kubernetes secret. Each file is a symbolic link into <c>..data</c>, and an update replaces the <c>..data</c> link.
    /// </summary>
    private sealed class SecretVolume : IDisposable
    {
        private readonly TempDirectory _directory = new();
        private int _version;

        public SecretVolume()
        {
            File.CreateSymbolicLink(KeyStore, "..data/key.pem");
            File.CreateSymbolicLink(TrustStore, "..data/trust.pem");
        }

        public string KeyStore => _directory.Combine("key.pem");

        public string TrustStore => _directory.Combine("trust.pem");

        public void Update(X509Certificate2 certificate, X509Certificate2 root)
        {
            string version = Directory.CreateDirectory(_directory.Combine($"..{++_version}")).FullName;
            TestAuthority.WritePem(Path.Combine(version, "key.pem"), certificate);
            File.WriteAllText(Path.Combine(version, "trust.pem"), root.ExportCertificatePem());
            if (_version > 1)
                Directory.Delete(_directory.Combine("..data"));
            Directory.CreateSymbolicLink(_directory.Combine("..data"), version);
        }

        public void Dispose() => _directory.Dispose();
    }
}
