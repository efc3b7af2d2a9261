using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Coordination.Server.Configuration;

namespace Coordination.Server.Network;

/// <summary>Carries plain-text connections on a <see cref="PollingThread"/>. Linux only.</summary>
internal sealed class PollingTransport : ITransport
{
    /// <summary>Milliseconds before accepting resumes after the process has run out of descriptors.</summary>
    private const int PauseWithoutDescriptors = 100;

    /// <summary>Bounds the accepts per event, so that established connections are served in between.</summary>
    private const int MaxAcceptsPerEvent = 64;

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
            failed("the process is out of file descriptors");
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
        _connections[descriptor] = connection;
        if (_thread.Epoll.TryWatch(descriptor, Epoll.In | Epoll.Out | Epoll.Broken | Epoll.EdgeTriggered, descriptor | _keyFlag))
            return connection;

        connection.Abort();
        return null;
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
