using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Server.Network;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests.Ensembles;

public sealed class RevokedKeyEnsembleTests : IDisposable
{
    private readonly TestAuthority _authority = new();
    private readonly TempDirectory _home = new();

    public void Dispose()
    {
        _authority.Dispose();
        _home.Dispose();
    }

    [Fact]
    public async Task Revocation_reaches_the_leader_an_idle_follower_and_a_member_that_catches_up_by_snapshot()
    {
        await using ProcessEnsemble ensemble = await StartAsync();
        MemberProcess leader = await ensemble.ServesAsync(CurrentTest.Cancellation);
        MemberProcess[] followers = [.. ensemble.Members.Where(member => member != leader)];
        await followers[1].KillAsync();
        using X509Certificate2 revoked = _authority.Issue("CN=orders");
        using RawClient atLeader = (await TryConnectAsync(leader, revoked))!;
        using RawClient atFollower = (await TryConnectAsync(followers[0], revoked))!;

        await CreateAsync(followers[0], "/zookeeper/revoked");
        await CreateAsync(leader, $"/zookeeper/revoked/{ClientCertificate.KeyOf(revoked)}");

        Assert.Empty(await atLeader.ReadToEndAsync());
        Assert.Empty(await atFollower.ReadToEndAsync());
        await Eventually.HoldsAsync(() => followers[0].ToString().Contains("is revoked by", StringComparison.Ordinal), ensemble.ToString);
        followers[1].Start();
        await ensemble.ServesAsync(CurrentTest.Cancellation);
        foreach (MemberProcess member in ensemble.Members)
        {
            Assert.Null(await TryConnectAsync(member, revoked));
            using RawClient? renewed = await TryConnectAsync(member, _authority.Issue("CN=orders"));
            Assert.NotNull(renewed);
        }
    }

    private async Task<ProcessEnsemble> StartAsync()
    {
        TestAuthority.WritePem(_home.Combine("server.pem"), _authority.Issue("CN=server"));
        await File.WriteAllTextAsync(_home.Combine("ca.pem"), _authority.Root.ExportCertificatePem(), CurrentTest.Cancellation);
        Dictionary<string, string> settings = new()
        {
            ["client.portUnification"] = "true",
            ["ssl.keyStore.location"] = _home.Combine("server.pem"),
            ["ssl.trustStore.location"] = _home.Combine("ca.pem"),
            ["X509AuthenticationProvider.superUser"] = "CN=admin",
            ["forceSnapshotSync"] = "true",
        };
        return await ProcessEnsemble.StartAsync(new() { Configuration = settings }, CurrentTest.Cancellation);
    }

    private async Task CreateAsync(MemberProcess member, string path)
    {
        using RawClient admin = (await TryConnectAsync(member, _authority.Issue("CN=admin")))!;
        Assert.Equal(ErrorCode.Ok, (await admin.CallAsync(OpCode.Create, new CreateRequest(path, [], Acl.Open, CreateMode.Persistent))).Header.Error);
    }

    private async Task<RawClient?> TryConnectAsync(MemberProcess member, X509Certificate2 certificate)
    {
        RawClient client = await RawClient.DialAsync(member.Endpoint);
        try
        {
            await client.BeginTlsAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "localhost",
                ClientCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
                CertificateChainPolicy = new X509ChainPolicy
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    CustomTrustStore = { _authority.Root },
                    RevocationMode = X509RevocationMode.NoCheck,
                },
            });
            await client.HandshakeAsync(new ConnectRequest(0, 0, 60_000, 0, new byte[16], false));
            return client;
        }
        catch (Exception e) when (e is AuthenticationException or IOException or SocketException)
        {
            client.Dispose();
            return null;
        }
    }
}
