using System.Security.Cryptography.X509Certificates;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public sealed class ApacheTlsTests : TlsClientSetup
{
    [Fact]
    public async Task The_client_connects_to_Apache_over_TLS_and_switches_to_a_renewed_certificate()
    {
        Peers.Require(Peer.Apache);
        string keyStore = Files.Combine("server.pem");
        using X509Certificate2 certificate = Authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
        TestAuthority.WritePem(keyStore, certificate);
        WriteClient("client.pem");
        int port = LoopbackPort.Free();
        await using ApacheServer server = await ApacheServer.StartAsync(
            new()
            {
                Configuration = new Dictionary<string, string>
                {
                    ["secureClientPort"] = $"{port}",
                    ["secureClientPortAddress"] = "127.0.0.1",
                    ["serverCnxnFactory"] = "org.apache.zookeeper.server.NettyServerCnxnFactory",
                    ["ssl.keyStore.location"] = keyStore,
                    ["ssl.trustStore.location"] = Files.Combine("ca.pem"),
                },
            },
            Cancellation);
        await using CoordinationClient client = CoordinationClient.Create($"localhost:{port}", options =>
        {
            Enable(options, "client.pem");

            // A JVM's first TLS handshake is slow, and a connection attempt gets only a third of the session timeout.
            options.SessionTimeout = TimeSpan.FromSeconds(60);
            options.ConnectTimeout = options.OperationTimeout = TimeSpan.FromSeconds(60);
        });

        await UseAsync(client);

        // Each connection has its own SessionInfo.
        SessionInfo first = client.Session;
        WriteClient("client.pem");
        await Eventually.HoldsAsync(
            async () =>
            {
                await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => client.SetAsync("/", "x", null, Cancellation).AsTask()));
                return client.Session != first;
            },
            () => "The client did not reconnect.");
        Assert.Equal(first.Id, client.Session.Id);
        await UseAsync(client);
    }
}
