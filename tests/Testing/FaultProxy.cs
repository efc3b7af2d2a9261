using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Coordination.Server.Network;

namespace Coordination.Testing;

public enum FrameDirection
{
    ToServer,

    ToClient,
}

/// <summary>What the proxy does with a frame.</summary>
public enum FrameVerdict
{
    Forward,

    /// <summary>The frame is dropped, and the connection stays open.</summary>
    Drop,

    /// <summary>The frame is dropped, and the connection is reset at both ends.</summary>
    Cut,

    /// <summary>The frame is forwarded, and then the connection is reset at both ends.</summary>
    ForwardThenCut,
}

/// <summary>
/// A frame that is passing through the proxy. Connections are numbered from 1. Frames are numbered per connection and direction, and the
/// handshake is frame 1. The body has no length prefix and is valid only during the filter call.
/// </summary>
public readonly record struct ProxiedFrame(int Connection, FrameDirection Direction, int Number, ReadOnlyMemory<byte> Body);

/// <summary>Forwards the bytes of one direction. The proxy closes the connection when the relay of either direction completes.</summary>
public delegate Task ByteRelay(Socket from, Socket to, FrameDirection direction, CancellationToken cancellationToken);

/// <summary>
/// A TCP proxy on a loopback port that injects network faults. In black-hole mode, it holds back all data and socket closes until it is
/// healed, which looks like packet loss followed by retransmission.
/// </summary>
public sealed class FaultProxy : IAsyncDisposable
{
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<int, FaultLink> _links = new();
    private readonly Task _accepting;
    private readonly IPAddress _host;
    private int _accepted;

    private FaultProxy(Func<CancellationToken, Task<Socket>> connect, Func<ByteRelay>? createRelay, IPEndPoint? address = null)
    {
        Connect = connect;
        CreateRelay = createRelay;
        _listener.Bind(address ?? new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen(512);
        _host = address?.Address ?? IPAddress.Loopback;
        Port = ((IPEndPoint)_listener.LocalEndPoint!).Port;
        _accepting = Task.Run(AcceptAsync);
    }

    public int Port { get; }

    public string ConnectionString => $"{_host}:{Port}";

    public int AcceptedConnections => Volatile.Read(ref _accepted);

    public int OpenConnections => _links.Count;

    /// <summary>Decides what happens to each frame, on the thread that forwards it. Null forwards every frame.</summary>
    public Func<ProxiedFrame, FrameVerdict>? Filter { get; set; }

    public TimeSpan DelayToServer { get; set; }

    public TimeSpan DelayToClient { get; set; }

    /// <summary>Whether new connections are reset at once.</summary>
    public bool RefusesConnections { get; set; }

    internal Func<CancellationToken, Task<Socket>> Connect { get; }

    internal Func<ByteRelay>? CreateRelay { get; }

    internal Gate ToServerGate { get; } = new();

    internal Gate ToClientGate { get; } = new();

    internal CancellationToken Stopping => _stopping.Token;

    public static FaultProxy Start(string connectionString)
    {
        var target = IPEndPoint.Parse(connectionString);
        return new(token => ConnectAsync(target, token), createRelay: null);
    }

    /// <summary>
    /// Starts a proxy that forwards raw bytes through one relay per connection. Filters, delays and black holes do not apply.
    /// </summary>
    public static FaultProxy Start(Func<CancellationToken, Task<Socket>> connect, Func<ByteRelay> createRelay, IPEndPoint? address = null) =>
        new(connect, createRelay, address);

    /// <summary>Opens a proxy's connection to its target server.</summary>
    public static async Task<Socket> ConnectAsync(IPEndPoint target, CancellationToken cancellationToken, int? receiveBuffer = null)
    {
        Socket server = new(target.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            if (receiveBuffer is { } size)
                server.ReceiveBufferSize = size;
            await server.ConnectAsync(target, cancellationToken);
            return server;
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    /// <summary>Resets all open connections.</summary>
    public void CutAll()
    {
        foreach (FaultLink link in _links.Values)
            link.Cut();
    }

    /// <summary>Holds back all data and socket closes until <see cref="Heal"/> is called.</summary>
    public void BlackHole()
    {
        ToServerGate.Close();
        ToClientGate.Close();
    }

    /// <summary>Holds back all data and socket closes in one direction.</summary>
    public void BlackHole(FrameDirection direction) => (direction == FrameDirection.ToServer ? ToServerGate : ToClientGate).Close();

    /// <summary>Ends a black hole and forwards everything that it withheld.</summary>
    public void Heal()
    {
        ToServerGate.Open();
        ToClientGate.Open();
    }

    /// <summary>
    /// Counts the frames of all connections in one direction from now on, and applies the verdict to frame number <paramref name="count"/>.
    /// Other frames are forwarded. The task completes when that frame arrives.
    /// </summary>
    public Task OnFrame(FrameDirection direction, int count, FrameVerdict verdict)
    {
        int left = count;
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Filter = frame =>
        {
            if (frame.Direction != direction || Interlocked.Decrement(ref left) != 0)
                return FrameVerdict.Forward;

            done.TrySetResult();
            return verdict;
        };
        return done.Task;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        _listener.Dispose();
        CutAll();
        await _accepting;
        await Task.WhenAll(_links.Values.Select(link => link.Completion));
        _stopping.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            Socket client;
            try
            {
                client = await SocketAccept.NextAsync(_listener, _stopping.Token);
            }
            catch (SocketException exception) when (exception.SocketErrorCode is SocketError.ConnectionReset or SocketError.ConnectionAborted)
            {
                // On Windows and macOS, an accept fails if the client has already disconnected.
                continue;
            }
            catch (Exception exception) when (exception is OperationCanceledException or SocketException or ObjectDisposedException)
            {
                return;
            }

            int number = Interlocked.Increment(ref _accepted);
            if (RefusesConnections)
            {
                FaultLink.Reset(client);
                continue;
            }

            var link = new FaultLink(this, number, client);
            _links[number] = link;
            link.Start(() => _links.TryRemove(number, out _));
        }
    }

    /// <summary>Makes callers wait while it is closed.</summary>
    internal sealed class Gate
    {
        private volatile TaskCompletionSource? _closed;

        public void Close() => Interlocked.CompareExchange(
            ref _closed,
            new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            null);

        public void Open() => Interlocked.Exchange(ref _closed, null)?.TrySetResult();

        public async ValueTask PassAsync(CancellationToken cancellationToken)
        {
            while (_closed is { } closed)
                await closed.Task.WaitAsync(cancellationToken);
        }
    }
}
