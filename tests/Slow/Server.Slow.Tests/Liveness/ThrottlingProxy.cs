using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Server.Slow.Tests.Liveness;

/// <summary>A TCP proxy on loopback that limits the rate of each connection in each direction.</summary>
internal sealed class ThrottlingProxy : IAsyncDisposable
{
    private const int SocketBuffer = 64 << 10;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _accepting;
    private volatile int _bytesPerSecond;

    public ThrottlingProxy(int targetPort, int bytesPerSecond)
    {
        _bytesPerSecond = bytesPerSecond;
        _listener.Start();
        _accepting = AcceptAsync(targetPort);
    }

    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    public void RemoveLimit() => _bytesPerSecond = int.MaxValue;

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAny(_accepting);
        _listener.Dispose();
        _stopping.Dispose();
    }

    private async Task AcceptAsync(int targetPort)
    {
        List<Task> connections = [];
        try
        {
            while (true)
                connections.Add(RelayAsync(await _listener.AcceptSocketAsync(_stopping.Token), targetPort));
        }
        finally
        {
            await Task.WhenAny(Task.WhenAll(connections));
        }
    }

    private async Task RelayAsync(Socket accepted, int targetPort)
    {
        using Socket near = accepted;
        using Socket far = new(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = SocketBuffer };
        near.NoDelay = far.NoDelay = true;
        await far.ConnectAsync(IPAddress.Loopback, targetPort, _stopping.Token);
        await Task.WhenAny(CopyAsync(near, far), CopyAsync(far, near));
    }

    private async Task CopyAsync(Socket from, Socket to)
    {
        byte[] buffer = new byte[8 << 10];
        while (await from.ReceiveAsync(buffer, _stopping.Token) is > 0 and var count)
        {
            long start = Stopwatch.GetTimestamp();
            await to.SendAsync(buffer.AsMemory(0, count), _stopping.Token);
            if (TimeSpan.FromSeconds((double)count / _bytesPerSecond) - Stopwatch.GetElapsedTime(start) is { Ticks: > 0 } left)
                await Task.Delay(left, _stopping.Token);
        }
    }
}
