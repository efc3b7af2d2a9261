using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network;

public sealed class ServingProbeTests
{
    [Theory]
    [InlineData("plain")]
    [InlineData("TLS")]
    [InlineData("unified, plain")]
    [InlineData("unified, TLS")]
    public async Task A_connection_continues_after_a_probe_that_arrives_in_pieces(string port)
    {
        using TestAuthority authority = new();
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { Configure = Configure }, Cancellation);
        using TcpClient client = new() { NoDelay = true };
        await client.ConnectAsync(IPAddress.Loopback, port == "TLS" ? server.SecurePort!.Value : server.Port, Cancellation);

        Assert.Equal(ServingProbe.Serving, await AskAsync(client));

        await using SslStream tls = new(client.GetStream());
        bool usesTls = port.EndsWith("TLS", StringComparison.Ordinal);
        if (usesTls)
        {
            SslClientAuthenticationOptions trust = new() { TargetHost = "localhost", CertificateChainPolicy = CertificateLoader.TrustOnly([authority.Root]) };
            await tls.AuthenticateAsClientAsync(trust, Cancellation);
        }

        using StreamReader reader = new(usesTls ? tls : client.GetStream());
        await reader.BaseStream.WriteAsync("srvr"u8.ToArray(), Cancellation);
        Assert.StartsWith("Zookeeper version", await reader.ReadLineAsync(Cancellation), StringComparison.Ordinal);

        void Configure(CoordinationServerOptions options)
        {
            if (port == "plain")
                return;

            (options.Tls.Port, options.Tls.OnClientPort) = port == "TLS" ? (0, false) : ((int?)null, true);
            options.Tls.ClientCertificates = ClientCertificates.None;
            options.Tls.Certificate = authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
        }
    }

    [Fact]
    public async Task A_member_that_has_lost_its_peers_does_not_claim_to_serve()
    {
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, cancellationToken: Cancellation);
        await ensemble.PartitionAsync([1], [2, 3]);
        await ensemble.WaitAsync(static members => members[1].State == EmbeddedMemberState.Looking, Cancellation);
        using TcpClient client = new();
        await client.ConnectAsync(IPEndPoint.Parse(ensemble[1].ConnectionString), Cancellation);

        Assert.Equal(ServingProbe.NotServing, await AskAsync(client));
    }

    private static async Task<byte> AskAsync(TcpClient client)
    {
        foreach (byte part in ServingProbe.Question.ToArray())
            await client.Client.SendAsync(new[] { part }, Cancellation);
        byte[] answer = new byte[1];
        await client.GetStream().ReadExactlyAsync(answer, Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        return answer[0];
    }
}
