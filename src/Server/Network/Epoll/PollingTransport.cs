using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Configuration;

namespace Coordination.Server.Network;

/// <summary>
/// Carries connections on a <see cref="PollingThread"/>. Linux only. A connection that needs a handshake starts on a
/// <see cref="StreamTransport"/>, which passes it to <see cref="TakeOver"/>.
/// </summary>
internal sealed class PollingTransport : ITransport
{
    /// <summary>Milliseconds before accepting resumes after the process has run out of descriptors.</summary>
    private const int PauseWithoutDescriptors = 100;

    /// <summary>Bounds the accepts per event, so that established connections are served in between.</summary>
    private const int MaxAcceptsPerEvent = 64;

    private const string NoDescriptors = "the process is out of file descriptors";
    private const string CannotWatch = "epoll cannot watch another socket; check fs.epoll.max_user_watches and free memory";

    private readonly PollingThread _thread;
    private readonly IConnectionEvents _events;
    private readonly int _keyFlag;
    private readonly LingeringClose _lingering;
    private readonly Action<int> _forget;
    private readonly Dictionary<int, PolledConnection> _connections = [];
    private readonly ConcurrentDictionary<int, Listener> _listeners = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _isStopped;

    /// <param name="thread">The polling thread, which supports one transport for clients and one for members.</param>
    public PollingTransport(PollingThread thread, IConnectionEvents events, bool isForMembers = false)
    {
        _thread = thread;
        _events = events;
        _keyFlag = isForMembers ? PollingThread.MemberKey : 0;
        _lingering = new LingeringClose(thread);
        _forget = descriptor => _connections.Remove(descriptor);
        thread.Attach(Ready, events.Failed, isForMembers);
    }

    /// <inheritdoc/>
    public void Listen(Listener listener)
    {
        listener.Socket.Blocking = false;
        int descriptor = (int)listener.Socket.Handle;
        _listeners[descriptor] = listener;
        _thread.Run(() => ResumeAccepting(descriptor, reserve: null));
    }

    /// <inheritdoc/>
    public void Adopt(DialedSocket dialed, Action<ClientConnection> opened, Action<string> failed)
    {
        int descriptor = TcpSocket.Detach(dialed.Socket);
        if (descriptor < 0)
        {
            failed(NoDescriptors);
            return;
        }

        _thread.Run(() =>
        {
            if (_isStopped)
                TcpSocket.Reset(descriptor);
            else if (TryWatch(descriptor, dialed.Remote, static () => { }) is { } connection)
                opened(connection);
            else
                failed(CannotWatch);
        });
    }

    /// <summary>Takes ownership of a connection whose handshake has succeeded. Safe to call from any thread.</summary>
    /// <param name="socket">The socket, which must have no pending operation. The object is disposed, and the connection stays open.</param>
    /// <param name="opened">Receives the connection.</param>
    /// <param name="failed">Receives the reason why the connection was closed instead.</param>
    /// <param name="released">Runs when the descriptor is closed.</param>
    /// <exception cref="IOException">The process is out of descriptors. After any exception, the caller still owns the stream.</exception>
    public void TakeOver(
        Socket socket, SecuredStream secured, IPEndPoint remote, Action<ClientConnection> opened, Action<string> failed, Action released)
    {
        var peer = secured.Stream as PeerStream;
        byte[] readAhead = peer?.Buffered.ToArray() ?? [];

        // The cast fails for any other kind of stream, so that an encrypted connection can never continue as plain text.
        Stream stream = peer?.Inner ?? secured.Stream;
        TlsStream? tls = stream is NetworkStream ? null : (TlsStream)stream;
        socket.Blocking = false;
        RuntimeEpoll.Remove(socket);
        int descriptor = TcpSocket.Detach(socket);
        if (descriptor < 0)
            throw new IOException(NoDescriptors);

        tls?.Detach();
        _thread.Run(() =>
        {
            PolledConnection connection = tls is null
                ? new PolledConnection(descriptor, remote, _events, _lingering, _forget, released)
                : new PolledTlsConnection(descriptor, remote, _events, _lingering, _forget, released, tls, secured.Certificate);
            if (tls is not null)
                TlsConnection.Transfer(tls, ShutdownOf(connection));
            if (_isStopped)
                connection.Abort();
            else if (TryWatch(descriptor, connection))
                Announce(connection, readAhead, opened);
            else
                failed(CannotWatch);
        });
    }

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken)
    {
        if (!_thread.IsStarted)
            return Task.CompletedTask;

        _thread.Run(() =>
        {
            _isStopped = true;
            CloseListeners();
            foreach (PolledConnection connection in _connections.Values.ToArray())
                connection.Abort();
            _lingering.End(waitsForPeers: !cancellationToken.IsCancellationRequested, () => _stopped.TrySetResult());
        });
        return _stopped.Task.WaitAsync(TimeSpan.FromSeconds(5), TimeProvider.System, CancellationToken.None);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        CloseListeners();
        return ValueTask.CompletedTask;
    }

    // A separate method, so that the delegate does not keep the handshake's objects alive.
    private Action ShutdownOf(PolledConnection connection) => () => _thread.Run(connection.Shutdown);

    private void CloseListeners()
    {
        foreach (Listener listener in _listeners.Values)
            listener.Socket.Dispose();
    }

    private void Ready(uint what, int descriptor)
    {
        if (_connections.TryGetValue(descriptor, out PolledConnection? connection))
            connection.Ready(what);
        else if (_listeners.TryGetValue(descriptor, out Listener? listener))
            Accept(descriptor, listener);
        else
            _lingering.Ready(descriptor);
    }

    /// <summary>Accepts a batch of connections, so that one fsync saves all their sessions. Epoll fires again for the rest.</summary>
    private void Accept(int listening, Listener listener)
    {
        for (int i = 0; i < MaxAcceptsPerEvent && !_isStopped; i++)
        {
            int descriptor = TcpSocket.Accept(listening, out IPEndPoint? remote);
            if (descriptor < 0)
            {
                if (TcpSocket.IsExhausted(descriptor))
                    PauseAccepting(listening, listener.Reserve);
                return;
            }

            Admit(listener, descriptor, remote!);
        }
    }

    private void Admit(Listener listener, int descriptor, IPEndPoint remote)
    {
        ConnectionLimit limit = listener.Counter.TryEnter(remote.Address);
        if (limit == ConnectionLimit.Total && listener.Overflow is { } overflow)
        {
            overflow(new Socket(new SafeSocketHandle(descriptor, ownsHandle: true)), remote);
        }
        else if (limit != ConnectionLimit.None)
        {
            TcpSocket.Reset(descriptor);
            _events.Refused(remote, limit);
        }
        else if (TryWatch(descriptor, remote, () => listener.Counter.Leave(remote.Address)) is { } connection)
        {
            listener.Accepted(connection);
        }
        else
        {
            _events.AcceptFailed(CannotWatch);
        }
    }

    private PolledConnection? TryWatch(int descriptor, IPEndPoint remote, Action released)
    {
        PolledConnection connection = new(descriptor, remote, _events, _lingering, _forget, released);
        return TryWatch(descriptor, connection) ? connection : null;
    }

    private bool TryWatch(int descriptor, PolledConnection connection)
    {
        _connections[descriptor] = connection;
        if (_thread.Epoll.TryWatch(descriptor, Epoll.In | Epoll.Out | Epoll.Broken | Epoll.EdgeTriggered, descriptor | _keyFlag))
            return true;

        connection.Abort();
        return false;
    }

    private void Announce(PolledConnection connection, byte[] readAhead, Action<ClientConnection> opened)
    {
        connection.Preload(readAhead);
        bool hasInput = !connection.Received.IsEmpty || connection.HasEnded;
        opened(connection);

        // Epoll does not report input that the handshake has already taken from the socket.
        if (hasInput)
            _events.Readable(connection);
    }

    /// <summary>
    /// Stops accepting for a while after the process has run out of descriptors. The listener is removed from epoll, which would otherwise
    /// report it as ready continuously. New connections wait in the accept queue.
    /// </summary>
    private void PauseAccepting(int listening, DescriptorReserve? reserve)
    {
        _events.OutOfDescriptors();
        _thread.Epoll.Unwatch(listening);
        reserve?.Release();
        _thread.RunLater(PauseWithoutDescriptors, () => ResumeAccepting(listening, reserve));
    }

    private void ResumeAccepting(int listening, DescriptorReserve? reserve)
    {
        if (!_isStopped && (reserve?.TryHold() == false || !_thread.Epoll.TryWatch(listening, Epoll.In, listening | _keyFlag)))
            _thread.RunLater(PauseWithoutDescriptors, () => ResumeAccepting(listening, reserve));
    }
}
