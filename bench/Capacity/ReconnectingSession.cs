using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Coordination.Bench.Load;
using Coordination.Protocol;

namespace Coordination.Bench.Capacity;

/// <summary>An idle session of 20 seconds. It gives a connection attempt 7 seconds, and tries the next member within a second.</summary>
internal sealed class ReconnectingSession(int number, IPEndPoint[] servers, SslClientAuthenticationOptions? tls)
{
    public static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(7);

    private const int TimeoutMilliseconds = 20_000;
    private static readonly byte[] Ping = RequestFrames.Frame(OpCode.Ping, default(EmptyRecord), WellKnownXid.Ping);

    // Sessions start their attempts one at a time. Otherwise a client's answer to the server would wait in this process's thread pool
    // behind thousands of key generations, which clients on separate machines do not share.
    private static readonly SemaphoreSlim Starting = new(1);

    private (long Id, byte[] Password) _session = (0, new byte[16]);

    /// <summary>The member that serves the session, or null while it is disconnected.</summary>
    public IPEndPoint? Server { get; private set; }

    public long ConnectedAt { get; private set; }

    /// <summary>The number of TCP connections that it has established.</summary>
    public int Connections { get; private set; }

    public bool IsExpired { get; private set; }

    public async Task RunAsync(CancellationToken stop)
    {
        for (int attempt = number; !IsExpired && !stop.IsCancellationRequested; attempt++)
        {
            try
            {
                await UseAsync(servers[attempt % servers.Length], stop);
            }
            catch (Exception e) when (e is IOException or SocketException or AuthenticationException or OperationCanceledException)
            {
                Server = null;
                await Task.Delay(Random.Shared.Next(1000), CancellationToken.None);
            }
        }
    }

    private static async Task<byte[]> ReadFrameAsync(Stream stream, CancellationToken cancellationToken)
    {
        var length = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(length, cancellationToken);
        var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        await stream.ReadExactlyAsync(frame, cancellationToken);
        return frame;
    }

    private async Task UseAsync(IPEndPoint server, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        using Socket socket = new(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        (Stream stream, Task handshake) = await StartAsync(socket, server, limit);
        await using (stream)
        {
            await handshake;
            await stream.WriteAsync(RequestFrames.Handshake(TimeoutMilliseconds, _session.Id, _session.Password), limit.Token);
            byte[] frame = await ReadFrameAsync(stream, limit.Token);
            ConnectResponse response = new JuteReader(frame).Read<ConnectResponse>();
            IsExpired = response.TimeoutMilliseconds <= 0;
            if (IsExpired)
                return;

            (_session, Server, ConnectedAt) = ((response.SessionId, response.Password!), server, Stopwatch.GetTimestamp());
            while (true)
            {
                Task reply = ReadFrameAsync(stream, stop);
                if (await Task.WhenAny(reply, Task.Delay(TimeoutMilliseconds / 3, stop)) != reply)
                    await stream.WriteAsync(Ping, stop);
                await reply;
            }
        }
    }

    private async Task<(Stream Stream, Task Handshake)> StartAsync(Socket socket, IPEndPoint server, CancellationTokenSource limit)
    {
        await Starting.WaitAsync(limit.Token);
        try
        {
            await Task.Yield();
            limit.CancelAfter(AttemptTimeout);
            await socket.ConnectAsync(server, limit.Token);
            Connections++;
            if (tls is null)
                return (new NetworkStream(socket), Task.CompletedTask);

            SslStream secure = new(new NetworkStream(socket));
            return (secure, secure.AuthenticateAsClientAsync(tls, limit.Token));
        }
        finally
        {
            Starting.Release();
        }
    }
}
