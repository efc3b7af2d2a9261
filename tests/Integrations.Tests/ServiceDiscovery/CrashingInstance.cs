using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Coordination.Testing;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>
/// An HTTP/1.1 server that fails as a request's path says. The end of a process closes its connections (<c>/crash</c>), or resets those
/// with unread data (<c>/kill</c>). <c>/drop</c> and <c>/abort</c> do the same to one connection. Kestrel could only reset them.
/// </summary>
internal sealed class CrashingInstance(int port, X509Certificate2? certificate) : IDisposable
{
    /// <summary>The only request body that the server understands.</summary>
    public const string Body = "body";

    private readonly TcpListener _listener = new(IPAddress.Loopback, port);
    private readonly ConcurrentQueue<Socket> _connections = new();

    public int Port => port;

    /// <summary>The request line and the header lines of each request.</summary>
    public ConcurrentQueue<string[]> Requests { get; } = new();

    public bool HasCrashed { get; private set; }

    /// <summary>Whether the server speaks HTTP/2 instead, and crashes on any request.</summary>
    public bool UsesHttp2 { get; set; }

    /// <summary>Paths that replace those of the next requests. Several instances can share them.</summary>
    public ConcurrentQueue<string> Script { get; init; } = new();

    /// <summary>Completes when the caller has read the start of the response to <c>/half</c>, whose connection is then reset.</summary>
    public Task HalfRead { get; init; } = Task.CompletedTask;

    public void Start()
    {
        _listener.Start();
        _ = AcceptAsync();
    }

    public void Crash()
    {
        HasCrashed = true;
        _listener.Stop();
        foreach (Socket connection in _connections)
            connection.Shutdown(SocketShutdown.Send);
    }

    public void Kill()
    {
        HasCrashed = true;
        _listener.Stop();
        foreach (Socket connection in _connections)
            connection.Close(timeout: 0);
    }

    public void Dispose()
    {
        _listener.Dispose();
        foreach (Socket connection in _connections)
            connection.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                Socket connection = await _listener.AcceptSocketAsync(Cancellation);
                _connections.Enqueue(connection);
                _ = Record.ExceptionAsync(() => ServeAsync(connection)).AsTask();
            }
        }
        catch (Exception e) when (e is SocketException or InvalidOperationException or OperationCanceledException)
        {
            // The listener has stopped.
        }
    }

    private async Task ServeAsync(Socket connection)
    {
        await using Stream stream = certificate is null ? new NetworkStream(connection) : new SslStream(new NetworkStream(connection));
        SslApplicationProtocol protocol = UsesHttp2 ? SslApplicationProtocol.Http2 : SslApplicationProtocol.Http11;
        if (stream is SslStream tls)
            await tls.AuthenticateAsServerAsync(new() { ServerCertificate = certificate, ApplicationProtocols = [protocol] }, Cancellation);

        await (UsesHttp2 ? ServeHttp2Async(stream) : ServeHttp1Async(connection, stream));
    }

    private async Task ServeHttp2Async(Stream stream)
    {
        const int PrefaceLength = 24;
        const byte HeadersFrame = 1;
        const byte SettingsFrame = 4;

        await stream.ReadExactlyAsync(new byte[PrefaceLength], Cancellation);
        byte[] frame = [0, 0, 0, SettingsFrame, 0, 0, 0, 0, 0];
        await stream.WriteAsync(frame, Cancellation);
        while (frame[3] != HeadersFrame)
        {
            await stream.ReadExactlyAsync(frame, Cancellation);
            await stream.ReadExactlyAsync(new byte[(frame[1] << 8) | frame[2]], Cancellation);
        }

        Crash();
    }

    private async Task ServeHttp1Async(Socket connection, Stream stream)
    {
        using StreamReader reader = new(stream);
        while (await reader.ReadLineAsync(Cancellation) is { } first)
        {
            List<string> lines = [first];
            while (await reader.ReadLineAsync(Cancellation) is { Length: > 0 } header)
                lines.Add(header);
            Requests.Enqueue([.. lines]);

            if (lines.Contains($"Content-Length: {Body.Length}"))
                await reader.ReadBlockAsync(new char[Body.Length], Cancellation);
            await ReactAsync(Script.TryDequeue(out string? scripted) ? scripted : first.Split(' ')[1], connection, stream);
        }
    }

    private async Task ReactAsync(string path, Socket connection, Stream stream)
    {
        switch (path)
        {
            case "/crash":
                Crash();
                break;
            case "/kill":
                Kill();
                break;
            case "/drop":
                connection.Shutdown(SocketShutdown.Send);
                break;
            case "/abort":
                connection.Close(timeout: 0);
                break;
            case "/half":
                await stream.WriteAsync("HTTP/1.1 200 OK\r\nHalf: 1\r\nContent-"u8.ToArray(), Cancellation);
                await HalfRead.WaitAsync(Hang.Limit, Cancellation);
                connection.Close(timeout: 0);
                break;
            case "/421":
                await stream.WriteAsync("HTTP/1.1 421 Misdirected Request\r\nContent-Length: 3\r\n\r\n421"u8.ToArray(), Cancellation);
                break;
            default:
                await stream.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"u8.ToArray(), Cancellation);
                break;
        }
    }
}
