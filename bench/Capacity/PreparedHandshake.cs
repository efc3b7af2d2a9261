using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Coordination.Bench.Capacity;

/// <summary>
/// A TLS client that computes its first message before it connects. Offering a server more handshakes than it can finish then takes
/// almost no CPU away from that server.
/// </summary>
internal sealed class PreparedHandshake
{
    private readonly TaskCompletionSource<IPEndPoint> _server = new();
    private readonly Task<bool> _result;

    public PreparedHandshake(SslClientAuthenticationOptions options) => _result = AskAsync(options);

    public Exception? Failure { get; private set; }

    /// <summary>Connects, and returns whether the server completed the handshake and answered <c>ruok</c> in time.</summary>
    public Task<bool> RunAsync(IPEndPoint server)
    {
        _server.SetResult(server);
        return _result.WaitAsync(CancellationToken.None);
    }

    private async Task<bool> AskAsync(SslClientAuthenticationOptions options)
    {
        using CancellationTokenSource limit = new();
        await using SslStream tls = new(new LateStream(async () =>
        {
            IPEndPoint server = await _server.Task.WaitAsync(limit.Token);
            limit.CancelAfter(ReconnectingSession.AttemptTimeout);
            return server;
        }));
        try
        {
            await tls.AuthenticateAsClientAsync(options, limit.Token);
            await tls.WriteAsync("ruok"u8.ToArray(), limit.Token);
            await tls.ReadExactlyAsync(new byte[4], limit.Token);
            return true;
        }
        catch (Exception e) when (e is IOException or SocketException or AuthenticationException or OperationCanceledException)
        {
            Failure = e;
            return false;
        }
    }

    /// <summary>Connects in its first write. The base class only supplies the members that a handshake does not use.</summary>
    private sealed class LateStream(Func<Task<IPEndPoint>> awaitServer) : MemoryStream
    {
        private Socket? _socket;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            _socket!.ReceiveAsync(buffer, cancellationToken);

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_socket is null)
            {
                IPEndPoint server = await awaitServer();
                _socket = new(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
                await _socket.ConnectAsync(server, cancellationToken);
            }

            await _socket.SendAsync(buffer, cancellationToken);
        }

        protected override void Dispose(bool disposing)
        {
            _socket?.Dispose();
            base.Dispose(disposing);
        }
    }
}
