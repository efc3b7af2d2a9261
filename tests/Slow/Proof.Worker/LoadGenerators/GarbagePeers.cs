using System.Net;
using System.Net.Sockets;

namespace Coordination.Proof.Worker.LoadGenerators;

/// <summary>Opens four concurrent groups of connections that send invalid input. The same seed produces the same bytes.</summary>
internal static class GarbagePeers
{
    public static Task RunAsync(Settings settings, CancellationToken stop)
    {
        var server = IPEndPoint.Parse(settings.Text("server"));
        int count = settings.Number("count");
        var bytes = new GarbageBytes(settings.Number("seed"), settings.Number("max-frame"));
        return Task.WhenAll(
            LoadClients.RunAsync("random bytes", server, count, (socket, number, cancel) => SendAsync(socket, bytes.Random(number), cancel), stop),
            LoadClients.RunAsync("length bombs", server, count, (socket, number, cancel) => SendAsync(socket, bytes.Bomb(number), cancel), stop),
            LoadClients.RunAsync("half frames", server, count, (socket, number, cancel) => SendAsync(socket, bytes.HalfFrame(number), cancel), stop),
            LoadClients.RunAsync("1 byte a second", server, settings.Number("dripping"), (socket, _, cancel) => TrickleAsync(socket, bytes.Handshake(), cancel), stop));
    }

    private static async Task SendAsync(Socket socket, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        try
        {
            while (!bytes.IsEmpty)
                bytes = bytes[await socket.SendAsync(bytes, cancellationToken)..];
        }
        catch (SocketException)
        {
            // The server closed the connection during the send, as expected.
        }
    }

    private static async Task TrickleAsync(Socket socket, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        for (int sent = 0; sent < bytes.Length; sent++)
        {
            await SendAsync(socket, bytes.Slice(sent, 1), cancellationToken);
            await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
        }
    }
}
