using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Coordination.Testing;

/// <summary>Starts proxies that simulate a slow or unreliable network link to a loopback port. They work with any protocol.</summary>
public static class LinkProxy
{
    /// <summary>Delays the bytes in both directions without limiting their rate.</summary>
    public static FaultProxy Delay(int port, TimeSpan delay) => Start(port, () => async (from, to, _, token) =>
    {
        var chunks = Channel.CreateUnbounded<(long ReadAt, byte[] Bytes)>();
        Task reading = ReadAsync();
        await foreach ((long readAt, byte[] bytes) in chunks.Reader.ReadAllAsync(token))
        {
            await WaitUntilAsync(readAt, delay, token);
            await to.SendAsync(bytes, token);
        }

        await reading;

        async Task ReadAsync()
        {
            byte[] buffer = new byte[64 << 10];
            try
            {
                while (await from.ReceiveAsync(buffer, token) is > 0 and int count)
                    chunks.Writer.TryWrite((Stopwatch.GetTimestamp(), buffer[..count]));
            }
            finally
            {
                chunks.Writer.Complete();
            }
        }
    });

    /// <summary>Limits the bandwidth per connection and direction. A small receive buffer makes the server's sends block too.</summary>
    public static FaultProxy Throttle(int port, Func<int> bytesPerSecond) => Start(
        port,
        () => async (from, to, _, token) =>
        {
            byte[] buffer = new byte[8 << 10];
            while (await from.ReceiveAsync(buffer, token) is > 0 and int count)
            {
                long start = Stopwatch.GetTimestamp();
                await to.SendAsync(buffer.AsMemory(0, count), token);
                await WaitUntilAsync(start, TimeSpan.FromSeconds((double)count / bytesPerSecond()), token);
            }
        },
        receiveBuffer: 64 << 10);

    /// <summary>Resets each connection, even mid-packet, once the bytes sent in both directions together exceed a limit.</summary>
    public static FaultProxy Cut(int port, Func<long> nextLimit, Action onCut) => Start(port, () =>
    {
        long left = nextLimit();
        return async (from, to, _, token) =>
        {
            to.LingerState = new LingerOption(enable: true, seconds: 0);
            byte[] buffer = new byte[4096];
            while (await from.ReceiveAsync(buffer, token) is > 0 and int count)
            {
                int allowed = (int)Math.Clamp(Interlocked.Add(ref left, -count) + count, 0, count);
                await to.SendAsync(buffer.AsMemory(0, allowed), token);
                if (allowed < count)
                {
                    onCut();
                    return;
                }
            }
        };
    });

    /// <summary>Returns a relay that passes each chunk through an optional filter and forwards the result.</summary>
    public static ByteRelay Forward(Func<FrameDirection, Memory<byte>, Memory<byte>>? filter = null) => async (from, to, direction, token) =>
    {
        Memory<byte> buffer = new byte[64 << 10];
        while (await from.ReceiveAsync(buffer, token) is > 0 and int count)
            await to.SendAsync(filter is null ? buffer[..count] : filter(direction, buffer[..count]), token);
    };

    private static FaultProxy Start(int port, Func<ByteRelay> createRelay, int? receiveBuffer = null) =>
        FaultProxy.Start(token => FaultProxy.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port), token, receiveBuffer), createRelay);

    private static Task WaitUntilAsync(long start, TimeSpan duration, CancellationToken token) =>
        duration - Stopwatch.GetElapsedTime(start) is { Ticks: > 0 } left ? Task.Delay(left, token) : Task.CompletedTask;
}
