using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Threading;

namespace Coordination.Server.Network.Ensemble;

/// <summary>
/// Handles the connections between a leader and its learners: listens on the quorum port and the observer master port, and connects to the
/// leader. Established connections use epoll if there is a polling thread, and streams otherwise. Safe to call from any thread.
/// </summary>
internal sealed class LearnerTransport : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly ITransport _transport;
    private readonly ILearnerEvents _events;
    private readonly LearnerTransportOptions _options;
    private readonly ConnectionCounter _learners;
    private readonly ConnectionCounter _observers;
    private readonly List<Listener> _listeners = [];
    private LeaderDialer? _dialer;
    private long _lastAttempt;

    public LearnerTransport(PollingThread? thread, ILearnerEvents events, LearnerTransportOptions options)
    {
        _events = events;
        _options = options;
        _learners = new ConnectionCounter(perAddress: 0, options.MaxLinks);
        _observers = new ConnectionCounter(perAddress: 0, options.MaxLinks);
        PollingTransport? polled = thread is null ? null : new(thread, events, isForMembers: true);
        IPeerSecurity security = options.Security;
        if (security.IsActive)
        {
            _transport = new StreamTransport(events, options.Time)
            {
                AcceptHandshake = (socket, _, stopping) => LimitAsync(limit => security.AcceptAsync(socket, limit), stopping),
                ConnectHandshake = (dialed, stopping) => LimitAsync(limit => security.ConnectAsync(dialed.Socket, dialed.Server, limit), stopping),
                Successor = polled,
            };
        }
        else
        {
            _transport = polled ?? (ITransport)new StreamTransport(events, options.Time);
        }
    }

    /// <summary>Binds a port and starts accepting, unless an earlier call covers the address.</summary>
    /// <param name="isForObservers">True for the observer master port, false for the quorum port.</param>
    /// <returns>The bound address.</returns>
    /// <exception cref="IOException">The port cannot be bound.</exception>
    public IPEndPoint Start(IPEndPoint endpoint, bool isForObservers = false)
    {
        ConnectionCounter counter = isForObservers ? _observers : _learners;
        lock (_gate)
        {
            if (_listeners.Exists(open => open.Counter == counter && WildcardAddress.Covers(open.Endpoint, endpoint)))
                return endpoint;

            Socket socket = Listener.Bind(endpoint, isForObservers ? "observerMasterPort" : "quorum port", keepAlive: _options.KeepAlive);
            Listener listener = new(socket, counter, isForObservers ? _events.ObserverAccepted : _events.Accepted);
            _listeners.Add(listener);
            _transport.Listen(listener);
            return listener.Endpoint;
        }
    }

    /// <summary>Starts connecting to a leader and cancels the previous attempt.</summary>
    /// <param name="addresses">The addresses to try, in order.</param>
    /// <returns>The number by which <see cref="ILearnerEvents"/> identifies the attempt.</returns>
    public long Connect(long server, IReadOnlyList<HostPort> addresses)
    {
        lock (_gate)
        {
            _dialer?.Cancel();
            _dialer = new LeaderDialer(++_lastAttempt, server, addresses, _transport, _events, _options);
            return _lastAttempt;
        }
    }

    /// <summary>Closes the ports and aborts the open connections.</summary>
    public async Task StopAsync()
    {
        CancelAttempt();
        await _transport.StopAsync(CancellationToken.None);
        if (_transport is StreamTransport { Successor: { } polled })
            await polled.StopAsync(CancellationToken.None);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        CancelAttempt();
        return _transport.DisposeAsync();
    }

    private void CancelAttempt()
    {
        lock (_gate)
            _dialer?.Cancel();
    }

    private async Task<SecuredStream> LimitAsync(Func<CancellationToken, Task<Stream>> handshake, CancellationToken stopping)
    {
        using TimeLimit limit = new(_options.ConnectLimit, _options.Time, stopping);
        try
        {
            return new SecuredStream(await handshake(limit.Token));
        }
        catch (OperationCanceledException e) when (!stopping.IsCancellationRequested)
        {
            throw new IOException($"the handshake timed out after {_options.ConnectLimit}", e);
        }
    }
}
