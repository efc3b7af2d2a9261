using System.Net;
using System.Net.Sockets;
using Coordination.Server.Configuration;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Network.Streams;

public sealed class StopWhileAcceptingTests
{
    /// <summary>On Windows, closing a listener while it completes an accept leaves that connection open, and nothing reads it.</summary>
    [Fact]
    public async Task A_stop_closes_the_connections_that_arrive_during_it()
    {
        for (int round = 0; round < 20; round++)
        {
            using TempDirectory directory = new();
            await using TestServer server = await TestServer.StartAsync(TestServer.Options(directory.Path, TransportKind.Streams));
            using CancellationTokenSource stopped = new();
            Task[] clients = [.. Enumerable.Range(0, 30).Select(_ => WaitForCloseAsync(server.Host.Endpoint, stopped.Token))];

            await server.Host.StopAsync(Cancellation);
            await stopped.CancelAsync();

            await Task.WhenAll(clients).WaitAsync(Hang.Limit, Cancellation);
        }
    }

    private static async Task WaitForCloseAsync(IPEndPoint server, CancellationToken stopped)
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(server, stopped);
            await socket.SendAsync(new byte[1], Cancellation);
            await socket.ReceiveAsync(new byte[1], Cancellation);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            // The connection was refused or reset.
        }
    }
}
