using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Coordination.Server.Configuration;
using Coordination.Server.Threading;

namespace Coordination.Server.Network;

/// <summary>The result of a handshake.</summary>
/// <param name="Stream">A stream that owns the socket.</param>
/// <param name="Certificate">A client's verified certificate.</param>
/// <param name="Network">The stream under a client's TLS session.</param>
internal readonly record struct SecuredStream(Stream Stream, ClientCertificate? Certificate = null, ClientHelloStream? Network = null);

/// <summary>
/// The portable transport: .NET sockets with an optional handshake, such as TLS. Handshakes run on the thread pool, and the event loop
/// receives a connection only after its handshake has succeeded.
/// </summary>
/// <param name="time">The clock for the timeouts of connections beyond a limit.</param>
internal sealed class StreamTransport(IConnectionEvents events, TimeProvider time) : ITransport
{
    private const int AcceptsPerBatch = 64;

    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a stop waits for peers to close their side.</summary>
    private static readonly TimeSpan StopLingerTime = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a stop waits for a handshake that ignores cancellation, for example in an application's callback.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long a connection beyond its address's limit may take to start the handshake that could admit it.</summary>
    private static readonly TimeSpan ExtraSilence = TimeSpan.FromSeconds(1);

    private readonly ConcurrentQueue<Listener> _listeners = new();
    private readonly ShutdownScope _scope = new();
    private readonly RejectionPace _rejections = new();
    private int _unidentified;

    /// <summary>Runs the handshake of an accepted socket, with its own timeout. Throws <see cref="IOException"/> on failure.</summary>
    public Func<Socket, IPEndPoint, CancellationToken, Task<SecuredStream>> AcceptHandshake { get; init; } =
        static (socket, _, _) => Plain(socket);

    /// <summary>Runs the handshake of an outgoing socket, with its own timeout. Throws <see cref="IOException"/> on failure.</summary>
    public Func<DialedSocket, CancellationToken, Task<SecuredStream>> ConnectHandshake { get; init; } =
        static (dialed, _) => Plain(dialed.Socket);

    /// <summary>The transport that takes over each connection after its handshake, or null. Stop it after this transport.</summary>
    public PollingTransport? Successor { get; init; }

    /// <summary>Receives the certificates of accepted connections. Null if the handshake does not identify clients.</summary>
    public CertificateUsage? Usage { get; init; }

    /// <summary>How many accepted connections may wait for the end of their handshake before accepting slows down.</summary>
    public int WaitingLimit { get; init; } = int.MaxValue;

    /// <inheritdoc/>
    public void Listen(Listener listener)
    {
        _listeners.Enqueue(listener);
        _scope.Run(async () =>
        {
            try
            {
                while (!_scope.Stopping.IsCancellationRequested)
                    await AcceptBatchAsync(listener);
            }
            catch (Exception e) when (!_scope.Stopping.IsCancellationRequested)
            {
                // Any failure of the accept loop stops the server, which could no longer accept connections.
                events.Failed(e);
            }
        });
    }

    /// <inheritdoc/>
    public void Adopt(DialedSocket dialed, Action<ClientConnection> opened, Action<string> failed) => Run(async () =>
    {
        using Socket socket = dialed.Socket;
        SecuredStream secured;
        try
        {
            socket.Blocking = true;
            secured = await ConnectHandshake(dialed, _scope.Stopping);
            if (TryPassOn(socket, secured, dialed.Remote, opened, failed, static () => { }))
                return;
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            failed($"{dialed.Remote}: {e.Message}");
            return;
        }

        await using Stream stream = secured.Stream;
        await ServeAsync(new StreamConnection(socket, secured, dialed.Remote, events), opened);
    });

    /// <summary>Takes over a socket that exceeds the connection limit, and serves it only if it sends a four-letter command.</summary>
    /// <param name="slots">Limits such sockets. A new one evicts the oldest, so silent peers cannot lock out a health check.</param>
    public void ServeProbe(Socket socket, IPEndPoint remote, ProbeSlots slots)
    {
        IDisposable slot = slots.Take(() => socket.Close(0));
        Run(async () =>
        {
            bool isProbe = false;
            try
            {
                socket.Blocking = true;
                SecuredStream secured = await AcceptHandshake(socket, remote, _scope.Stopping);
                await using Stream stream = secured.Stream;
                using TimeLimit limit = new(ProbeTimeout, time, _scope.Stopping);
                StreamConnection connection = new(socket, secured, remote, events);

                // A four-letter command starts with a letter. A frame length that starts with a letter exceeds every size limit, so a
                // connection that passes this check cannot be used to open a session.
                isProbe = await connection.PeekAsync(limit.Token) is >= 'a' and <= 'z';
                if (isProbe)
                    await ServeAsync(connection, Announce);
            }
            finally
            {
                socket.Close(0);
                slot.Dispose();
                if (!isProbe)
                    events.Refused(remote, ConnectionLimit.Total);
            }
        });
    }

    /// <inheritdoc/>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        // Cancel first, so that the accept loops do not report the closed listeners as failures.
        _scope.Stop();
        foreach (Listener listener in _listeners)
            listener.Socket.Dispose();
        await _scope.Drained.WaitAsync(StopLingerTime, TimeProvider.System, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _scope.Abort();
        await _scope.Drained.WaitAsync(StopTimeout, TimeProvider.System, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopAsync(new CancellationToken(canceled: true));
        _scope.Dispose();
    }

    private static Task<SecuredStream> Plain(Socket socket) => Task.FromResult(new SecuredStream(new NetworkStream(socket, ownsSocket: true)));

    /// <summary>
    /// Whether an exception means that the connection broke. After a failure or disposal, SslStream throws
    /// <see cref="InvalidOperationException"/>.
    /// </summary>
    private static bool IsConnectionError(Exception e) =>
        e is IOException or SocketException or OperationCanceledException or InvalidOperationException or AuthenticationException;

    /// <summary>Passes a connection to the event loop, and raises Readable because its four-letter command is already buffered.</summary>
    private void Announce(ClientConnection probe)
    {
        events.Accepted(probe);
        events.Readable(probe);
    }

    /// <summary>
    /// Accepting is faster than closing an evicted connection, so above the limit, each batch waits behind the thread pool's queue.
    /// Otherwise, those connections would fill the memory. Below the limit, it must not wait, because an application's queue can be long.
    /// </summary>
    private async Task AcceptBatchAsync(Listener listener)
    {
        for (int i = 0; i < AcceptsPerBatch && !_scope.Stopping.IsCancellationRequested; i++)
            await AcceptAsync(listener);
        if (Volatile.Read(ref _unidentified) > WaitingLimit)
            await Task.Yield();
    }

    private async Task AcceptAsync(Listener listener)
    {
        try
        {
            Admit(listener, await SocketAccept.NextAsync(listener.Socket, _scope.Stopping));
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionAborted or SocketError.ConnectionReset)
        {
            // On Windows and macOS, an accept fails if the peer has already disconnected.
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.TooManyOpenSockets or SocketError.NoBufferSpaceAvailable)
        {
            events.OutOfDescriptors();
            listener.Reserve?.Release();
            do
                await Task.Delay(PauseAfterFailure, TimeProvider.System, _scope.Stopping);
            while (listener.Reserve?.TryHold() == false);
        }
        catch (Exception e) when (!_scope.Stopping.IsCancellationRequested)
        {
            events.AcceptFailed(e.Message);
            await Task.Delay(PauseAfterFailure, TimeProvider.System, _scope.Stopping);
        }
    }

    private void Admit(Listener listener, Socket socket)
    {
        IPEndPoint remote;
        try
        {
            remote = (IPEndPoint)socket.RemoteEndPoint!;
            socket.NoDelay = true;
        }
        catch (SocketException)
        {
            // The peer has reset the connection already.
            socket.Dispose();
            return;
        }

        if (remote.Address.IsIPv4MappedToIPv6)
            remote = new IPEndPoint(remote.Address.MapToIPv4(), remote.Port);
        ConnectionSlot slot = new(listener.Counter, remote.Address, Usage);
        ConnectionLimit limit = slot.TryTake();
        if (limit == ConnectionLimit.None)
        {
            Interlocked.Increment(ref _unidentified);
            Run(() => ServeAcceptedAsync(listener, socket, remote, slot));
        }
        else if (limit == ConnectionLimit.Total && listener.Overflow is { } overflow)
        {
            overflow(socket, remote);
        }
        else
        {
            socket.Close(0);
            events.Refused(remote, limit);
        }
    }

    private async Task ServeAcceptedAsync(Listener listener, Socket socket, IPEndPoint remote, ConnectionSlot slot)
    {
        bool isPassedOn = false;
        try
        {
            if (await IdentifyCountedAsync(socket, remote, slot) is not { } secured)
                return;

            isPassedOn = TryPassOn(socket, secured, remote, listener.Accepted, events.AcceptFailed, slot.Release);
            if (isPassedOn)
                return;

            await using Stream stream = secured.Stream;
            await ServeAsync(new StreamConnection(socket, secured, remote, events), listener.Accepted);
        }
        finally
        {
            // This resets the connection after a failed handshake. In every other case, the socket object is already disposed.
            socket.Close(0);
            if (!isPassedOn)
                slot.Release();
        }
    }

    private async Task<SecuredStream?> IdentifyCountedAsync(Socket socket, IPEndPoint remote, ConnectionSlot slot)
    {
        try
        {
            return await IdentifyAsync(socket, remote, slot);
        }
        finally
        {
            Interlocked.Decrement(ref _unidentified);
        }
    }

    /// <summary>Runs the handshake. Returns null if the connection exceeds the limit of its address and identity.</summary>
    private async Task<SecuredStream?> IdentifyAsync(Socket socket, IPEndPoint remote, ConnectionSlot slot)
    {
        if (slot.IsExtra && !await SendsSoonAsync(socket))
        {
            events.Refused(remote, ConnectionLimit.PerAddress);
            return null;
        }

        SecuredStream secured = await AcceptHandshake(socket, remote, _scope.Stopping);
        if (slot.TryIdentify(secured.Certificate))
            return secured with { Certificate = slot.Certificate ?? secured.Certificate };

        if (secured.Certificate is { } certificate)
            events.IdentityRefused(remote, certificate);
        else
            events.Refused(remote, ConnectionLimit.PerAddress);

        // A delayed connection keeps only its socket, and not the memory of its TLS session.
        bool isDelayed = secured.Network is not null && _rejections.ShouldDelay(time) && slot.TryDelay();
        if (isDelayed)
            secured.Network!.KeepsSocket = true;
        else
            socket.Close(0);
        await secured.Stream.DisposeAsync();
        if (isDelayed)
            await Task.Delay(RejectionPace.Period, time, _scope.Stopping);
        return null;
    }

    private async Task<bool> SendsSoonAsync(Socket socket)
    {
        using TimeLimit limit = new(ExtraSilence, time, _scope.Stopping);
        try
        {
            await socket.ReceiveAsync(new byte[1], SocketFlags.Peek, limit.Token);
            return true;
        }
        catch (OperationCanceledException) when (!_scope.Stopping.IsCancellationRequested)
        {
            return socket.Available > 0;
        }
    }

    /// <summary>Passes a connection to the <see cref="Successor"/>. Returns false if there is none.</summary>
    private bool TryPassOn(
        Socket socket, SecuredStream secured, IPEndPoint remote, Action<ClientConnection> opened, Action<string> failed, Action released)
    {
        try
        {
            Successor?.TakeOver(socket, secured, remote, opened, failed, released);
            return Successor is not null;
        }
        catch
        {
            secured.Stream.Dispose();
            throw;
        }
    }

    private Task ServeAsync(StreamConnection connection, Action<ClientConnection> opened)
    {
        opened(connection);
        return connection.WaitForCloseAsync(_scope.Aborting);
    }

    private void Run(Func<Task> work) => _scope.Run(async () =>
    {
        try
        {
            await work();
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            // The peer has disconnected or timed out, or the server is stopping.
        }
        catch (Exception e)
        {
            events.Failed(e);
        }
    });
}
