using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Client.Tests;

public sealed class ReadWriteSearchTests
{
    [Fact]
    public async Task A_read_only_client_keeps_looking_for_a_read_write_server_after_the_TLS_callback_throws()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        limit.CancelAfter(Hang.Limit);
        using var authority = new TestAuthority();
        using X509Certificate2 certificate = authority.Issue("CN=localhost", use: TestAuthority.ServerUse);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        int connections = 0;
        var services = new ServiceCollection();
        services.Configure<CoordinationOptions>(static options => options.AllowReadOnly = true);
        services.AddCoordination(listener.LocalEndpoint.ToString()!).UseTestClock().ConfigureTls(tls =>
        {
            if (Interlocked.Increment(ref connections) == 2)
                throw new InvalidOperationException("The certificate store is unavailable.");
            tls.RemoteCertificateValidationCallback = static (_, shown, _, _) => shown?.Subject == "CN=localhost";
        });
        await using ServiceProvider provider = services.BuildServiceProvider();
        Task<SessionInfo> connecting = provider.GetRequiredService<ICoordinationClient>().ConnectAsync(limit.Token).AsTask();

        await using SslStream session = await AcceptAsync();
        Assert.NotEqual(0, await session.ReadAsync(new byte[256], limit.Token));
        var readOnly = new ConnectResponse(0, 60_000, 77, new byte[16], ReadOnly: true);
        await session.WriteAsync(ScriptedServer.Peer.Frame(readOnly, default(EmptyRecord)), limit.Token);
        await connecting;
        (await listener.AcceptSocketAsync(limit.Token)).Dispose();
        await using SslStream search = await AcceptAsync();
        byte[] question = new byte[4];
        await search.ReadExactlyAsync(question, limit.Token);

        Assert.Equal("isro"u8.ToArray(), question);

        async Task<SslStream> AcceptAsync()
        {
            var stream = new SslStream(new NetworkStream(await listener.AcceptSocketAsync(limit.Token), ownsSocket: true));
            await stream.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificate = certificate }, limit.Token);
            return stream;
        }
    }
}
