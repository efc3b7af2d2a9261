using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network;

public sealed class ArrivalTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Streams)]
    [InlineData(TransportKind.Polling, true)]
    [InlineData(TransportKind.Streams, true)]
    internal async Task Server_detects_incoming_pings_even_while_it_has_paused_reading_from_the_connection(TransportKind transport, bool tls = false)
    {
        CoordinationServerOptions options = TestServer.Options(_directory.Path, transport);
        options.MaxRequestSize = 32 << 20;
        options.MaxUnreadBytes = 4096;
        await using TestServer server = await TestServer.StartAsync(options, tls: tls);
        using RawClient client = await server.ConnectAsync();
        await client.CreateAsync("/large", new byte[16 << 20]);
        await client.SendAsync(OpCode.GetData, new GetDataRequest("/large", false));
        await WaitForAsync(static client => client.Connection.Unsent > 0);

        // The first ping makes the server pause reading from this connection.
        for (int i = 0; i < 3; i++)
        {
            long before = await SendCommandAsync(static client => client.Connection.Arrivals);
            await client.SendAsync(OpCode.Ping, default(EmptyRecord));
            await WaitForAsync(client => client.Connection.Arrivals > before);
        }

        Assert.True(await SendCommandAsync(static client => client.IsStalled));

        Task<T> SendCommandAsync<T>(Func<ConnectedClient, T> ask) => server.Host.CallAsync((_, traffic) => ask(traffic.Clients.Single()));

        Task WaitForAsync(Func<ConnectedClient, bool> condition) => Eventually.HoldsAsync(
            () => SendCommandAsync(condition), Hang.Limit, () => string.Join('\n', server.Log), TestContext.Current.CancellationToken);
    }
}
