using System.Net.Security;
using System.Net.Sockets;
using Coordination.Server.Threading;

namespace Coordination.Server.Network;

/// <summary>
/// Closes a <see cref="StreamTransport"/> connection gracefully. Closing a socket with unread input resets the connection, and the peer
/// could lose the last bytes sent to it, so the input is discarded first.
/// </summary>
internal static class StreamLinger
{
    /// <summary>The number of discarded bytes after which the socket is closed without waiting for the peer.</summary>
    private const int MaxDiscarded = 16 << 20;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(1);

    /// <summary>The buffer for discarded input. All connections share it, because its content is never used.</summary>
    private static readonly byte[] Discarded = new byte[16 << 10];

    /// <summary>Ends the output, then discards input until the peer closes its side or the time is up.</summary>
    public static async Task RunAsync(Socket socket, Stream stream, CancellationToken cancellationToken)
    {
        using TimeLimit limit = new(Limit, TimeProvider.System, cancellationToken);
        if (stream is SslStream tls)
            await SendCloseNotifyAsync(tls).WaitAsync(limit.Token);
        socket.Shutdown(SocketShutdown.Send);
        for (int total = 0, count = 1; count > 0 && total < MaxDiscarded; total += count)
            count = await socket.ReceiveAsync(Discarded.AsMemory(), limit.Token);
    }

    /// <summary>Sends the TLS close_notify alert. Suppresses errors, because the caller may no longer be awaiting the task.</summary>
    public static async Task SendCloseNotifyAsync(SslStream tls)
    {
        try
        {
            await tls.ShutdownAsync();
        }
        catch (Exception)
        {
            // After a damaged record, the TLS library throws its own exception types, and none of them may stop the server.
        }
    }
}
