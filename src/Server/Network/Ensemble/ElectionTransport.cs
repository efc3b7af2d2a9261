using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Threading;

namespace Coordination.Server.Network.Ensemble;

/// <summary>
/// Does the I/O for <see cref="ElectionLinks"/>: listens on the election port, connects to peers, and queues what they send. Election
/// traffic is light, so each connection simply has a reader task and a writer task.
/// </summary>
internal sealed class ElectionTransport(ElectionTransportOptions options, IElectionEvents events, TimeProvider time) : IAsyncDisposable
{
    private const int MaxHandshakes = 128;

    /// <summary>A number that matches no connection, because connection numbers start at 1.</summary>
    private const long NoConnection = 0;

    // IPPROTO_TCP and TCP_USER_TIMEOUT.
    private const int Tcp = 6;
    private const int TcpUserTimeout = 18;

    private const int KeepAliveSeconds = 5;

    /// <summary>A connection that lasts for less than this is brief, and one that is silent for longer is idle.</summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(1);

    /// <summary>How long a vote on an idle connection can go unanswered.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Limits the rate of attempts if every DNS answer differs.</summary>
    private static readonly TimeSpan RedialPause = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan IdentifyPause = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly ElectionLinks _links = new(options.MyId);
    private readonly ElectionInbox _inbox = new();
    private readonly ConcurrentDictionary<long, ElectionConnection> _connections = new();
    private readonly SemaphoreSlim _handshakes = new(MaxHandshakes);
    private readonly ShutdownScope _scope = new();
    private volatile ElectionAddressBook _addresses = new();
    private readonly ConcurrentQueue<Socket> _listeners = new();
    private long _lastNumber;

    /// <summary>Listens on an address, unless a listener already covers it. Calls must not overlap.</summary>
    /// <returns>The bound address.</returns>
    /// <exception cref="IOException">The port cannot be bound.</exception>
    public async Task<IPEndPoint> StartAsync(IPEndPoint endpoint, CancellationToken cancellationToken)
    {
        if (_listeners.Any(open => WildcardAddress.Covers(open.LocalEndPoint, endpoint)))
            return endpoint;

        Socket listener = await BindAsync(endpoint, cancellationToken).ConfigureAwait(false);
        var bound = (IPEndPoint)listener.LocalEndPoint!;
        if (_listeners.IsEmpty)
            Run(() => options.Security.WatchCertificatesAsync(_scope.Stopping));
        _listeners.Enqueue(listener);
        Run(() => AcceptAsync(listener));

        // If DisposeAsync ran during the bind, it missed this listener, so close it here.
        if (_scope.Stopping.IsCancellationRequested)
            listener.Dispose();
        return bound;
    }

    public void SetConfiguration(QuorumConfiguration committed, QuorumConfiguration? lastSeen = null)
    {
        _addresses = new ElectionAddressBook(committed, lastSeen);
        options.Security.SetMembers(committed, lastSeen);
        options.Security.Certificates?.OwnHosts = [.. _addresses.HostsOf(options.MyId)];
        options.Resolver.SetHosts(_addresses.Members.Where(id => id != options.MyId).SelectMany(_addresses.HostsOf));
        Apply((links, members) => links.SetMembers(members), _addresses.Members);
    }

    /// <summary>Sends a notification once the server is reachable, unless a newer one replaces it. Does not block.</summary>
    public void Send(long server, in ElectionNotification notification)
    {
        if (notification.State == PeerState.Looking)
            ExpectAnswer(server);
        byte[] bytes = ElectionConnection.Encode(options.Observer?.Stamp(notification) ?? notification);
        Apply(static (links, message) => links.Send(message.server, message.bytes), (server, bytes));
    }

    /// <summary>Resends the last notification as a heartbeat to each connected server that uses heartbeats. Does not block.</summary>
    public void SendHeartbeats()
    {
        if (!options.Gate.IsPaused)
            Apply(static (links, _) => links.SendHeartbeats(), 0);
    }

    /// <summary>Closes the connections that a simulated partition blocks.</summary>
    public void CutBlocked()
    {
        foreach (ElectionConnection connection in _connections.Values)
        {
            if (connection.Server is { } server && options.Gate.Blocks(server))
                Release(connection);
        }
    }

    public bool TryTake(out ElectionArrival arrival) => _inbox.TryTake(out arrival);

    /// <summary>
    /// Finds out whether a connection's peer is the server in the member list. It repeats until the peer is confirmed or the connection
    /// closes, because DNS can lag behind a server that has moved.
    /// </summary>
    /// <param name="report">Receives each result, on any thread.</param>
    public void Identify(long server, ElectionConnection connection, Action<HostMatch> report) => Run(async () =>
    {
        do
        {
            HostMatch match = options.Security.Identifies(connection.Stream, server)
                ? HostMatch.Confirmed
                : await options.Resolver.MatchAsync(_addresses.HostsOf(server), connection.Stream.Remote.Address, _scope.Stopping).ConfigureAwait(false);
            report(match);
            if (match == HostMatch.Confirmed)
                return;
            await Task.Delay(IdentifyPause, TimeProvider.System, _scope.Stopping).ConfigureAwait(false);
        }
        while (IsOpen(connection));
    });

    public bool IsOpen(ElectionConnection connection) => _connections.ContainsKey(connection.Number);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _scope.Stop();
        foreach (Socket listener in _listeners)
            listener.Dispose();
        CloseConnections();
        await _scope.Drained.ConfigureAwait(false);

        // A handshake can have completed meanwhile.
        CloseConnections();
        _scope.Dispose();
        _handshakes.Dispose();
    }

    private void CloseConnections()
    {
        foreach (ElectionConnection connection in _connections.Values)
            connection.Dispose();
    }

    /// <summary>
    /// Replaces an idle connection unless the peer sends something soon, because a firewall may have forgotten it. A peer either answers a
    /// LOOKING vote or sends its own. The new connection repeats the last notifications, so a needless replacement loses nothing.
    /// </summary>
    private void ExpectAnswer(long server)
    {
        foreach (ElectionConnection connection in _connections.Values.Where(one => one.Server == server))
        {
            long heardAt = connection.HeardAt;
            if (time.GetElapsedTime(heardAt) < SettleTime)
                continue;

            // The server with the larger id goes first, so that the two do not close each other's replacements.
            Task timeout = Task.Delay(server < options.MyId ? AnswerTimeout : 2 * AnswerTimeout, time, CancellationToken.None);
            Run(async () =>
            {
                await timeout.WaitAsync(_scope.Stopping).ConfigureAwait(false);
                if (connection.HeardAt == heardAt)
                    Release(connection);
            });
        }
    }

    private async Task<Socket> BindAsync(IPEndPoint endpoint, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            Socket? listener = null;
            try
            {
                listener = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
                if (endpoint.Address.Equals(IPAddress.IPv6Any))
                    listener.DualMode = true;
                listener.Bind(endpoint);
                listener.Listen();
                return listener;
            }
            catch (SocketException e)
            {
                listener?.Dispose();
                if (attempt == options.BindAttempts)
                    throw new IOException($"Failed to bind to {endpoint}, the election port: {e.Message}", e);
            }

            await Task.Delay(options.BindPause, TimeProvider.System, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task AcceptAsync(Socket listener)
    {
        while (!_scope.Stopping.IsCancellationRequested)
        {
            try
            {
                Socket socket = await SocketAccept.NextAsync(listener, _scope.Stopping).ConfigureAwait(false);

                // The handshake also runs during a stop, because it closes the socket.
                if (_handshakes.Wait(0, CancellationToken.None))
                    RunEvenIfStopping(() => HandleIncomingAsync(socket));
                else
                    socket.Dispose();
            }
            catch (SocketException e)
            {
                // One failed accept must not stop the listener, or this server could never vote again (ZOOKEEPER-2836).
                events.Refused(null, e.Message);
                await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System, _scope.Stopping).ConfigureAwait(false);
            }
        }
    }

    private async Task HandleIncomingAsync(Socket socket)
    {
        EndPoint? remote = null;
        ElectionConnection? connection = null;
        try
        {
            using TimeLimit limit = Limit(options.HandshakeTimeout);
            remote = socket.RemoteEndPoint;
            Prepare(socket, options);
            connection = Adopt(await options.Security.OpenIncomingAsync(socket, limit.Token).ConfigureAwait(false));
            if (options.Observer is { } observer && await observer.TryAnswerAsync(connection.Stream, limit.Token).ConfigureAwait(false))
            {
                Release(connection);
                return;
            }

            ElectionGreeting greeting = await connection.ReadGreetingAsync(limit.Token).ConfigureAwait(false);
            await options.Security.AuthenticateVoterAsync(connection.Stream, greeting.ServerId, limit.Token).ConfigureAwait(false);
            if (options.Gate.Blocks(greeting.ServerId))
                throw new IOException("The peer is blocked by a simulated partition.");
            options.Observer?.Greeted(greeting.ServerId, connection.Stream.Remote);
            foreach (string host in _addresses.HostsOf(greeting.ServerId))
                options.Resolver.HostOf(host).CalledFrom(connection.Stream.Remote.Address);
            Apply(static (links, it) => links.Accepted(it.Number, it.greeting), (connection.Number, greeting));
        }
        catch (Exception e) when (IsOrdinary(e))
        {
            if (!_scope.Stopping.IsCancellationRequested)
                events.Refused(remote, e is OperationCanceledException ? "the handshake timed out" : e.Message);
            Abandon(socket, connection);
        }
        finally
        {
            _handshakes.Release();
        }
    }

    private async Task OpenAsync(long server, IReadOnlyList<HostPort>? advertised)
    {
        string reason = "its address is unknown";
        List<HostAddresses> tried = [];
        IReadOnlyList<HostPort> addresses = options.Gate.Blocks(server) ? [] : _addresses.Find(server, advertised);

        // Hosts that need a lookup come last.
        foreach (HostPort address in addresses.OrderBy(one => options.Resolver.HostOf(one.Host).Known.Addresses.Count == 0))
        {
            if (LeadsToOwnPort(address))
            {
                reason = WildcardAddress.ExplainUnreachable(server, address);
                continue;
            }

            PeerHost host = options.Resolver.HostOf(address.Host);
            HostAddresses found = await host.FindAsync(_scope.Stopping).ConfigureAwait(false);
            tried.Add(found);
            if (found.Addresses.Count == 0)
                reason = found.Failure;
            foreach (IPAddress ip in found.Addresses)
            {
                if (_scope.Stopping.IsCancellationRequested)
                    return;

                try
                {
                    using var moved = CancellationTokenSource.CreateLinkedTokenSource(_scope.Stopping);
                    Task<ElectionConnection> attempt = ConnectAsync(server, new IPEndPoint(ip, address.Port), found, moved.Token);
                    await host.CancelIfMovedAsync(ip, attempt, moved).ConfigureAwait(false);
                    ElectionConnection connection = await attempt.ConfigureAwait(false);
                    host.Reached(ip);
                    options.Observer?.Dialed(server, failure: null);
                    Opened(server, connection);
                    await RedialIfMovedAsync(server, found, connection).ConfigureAwait(false);
                    return;
                }
                catch (Exception e) when (IsOrdinary(e))
                {
                    reason = e is OperationCanceledException
                        ? Invariant($"{address} ({ip}): timed out")
                        : Invariant($"{address} ({ip}): {e.Message}");
                    if (e is PeerAuthenticationException)
                        options.Security.ReportElectionFailure(server, reason);
                }
            }

            host.NotReached();
        }

        events.OpenFailed(server, reason);
        options.Observer?.Dialed(server, reason);
        Apply(static (links, id) => links.OpenFailed(id), server);
        await Task.WhenAll(tried.Select(found => RedialIfMovedAsync(server, found, connection: null))).ConfigureAwait(false);
    }

    /// <summary>A connection to a wildcard stays on this machine. Only another port there can belong to another member.</summary>
    private bool LeadsToOwnPort(HostPort address) =>
        address.IsWildcard && _addresses.Find(options.MyId, advertised: null).Any(own => own.Port == address.Port);

    /// <summary>Repeats an attempt if its lookup finds other addresses. It does so even after a success: another server may have the old one.</summary>
    private async Task RedialIfMovedAsync(long server, HostAddresses found, ElectionConnection? connection)
    {
        await found.Lookup.WaitAsync(_scope.Stopping).ConfigureAwait(false);
        if (!found.Outdated.IsCompleted)
            return;

        if (connection?.Server is not null)
            Release(connection);
        else
            await ReconnectLaterAsync(server, RedialPause).ConfigureAwait(false);
    }

    private void Opened(long server, ElectionConnection connection)
    {
        // A connection to a server with a larger id only asks that server to connect back, and is then closed. With TLS, close it
        // gracefully here: unread TLS records would cause a TCP reset, and the peer could lose the greeting.
        bool lingers = server > options.MyId && connection.Stream.IsEncrypted;
        Apply(static (links, it) => links.Opened(it.server, it.number), (server, number: lingers ? NoConnection : connection.Number));
        if (lingers)
            Run(() => CloseGracefullyAsync(connection));
    }

    private async Task CloseGracefullyAsync(ElectionConnection connection)
    {
        try
        {
            using TimeLimit limit = Limit(options.HandshakeTimeout);
            await connection.Stream.ShutdownAsync(limit.Token).ConfigureAwait(false);
        }
        finally
        {
            Release(connection);
        }
    }

    private async Task<ElectionConnection> ConnectAsync(long server, IPEndPoint address, HostAddresses found, CancellationToken cancellationToken)
    {
        using TimeLimit connect = new(options.ConnectTimeout, time, cancellationToken);
        Socket socket = await PeerResolver.ConnectAsync(address, found, connect.Token).ConfigureAwait(false);
        ElectionConnection? connection = null;
        try
        {
            Prepare(socket, options);
            ElectionGreeting greeting = Greeting((IPEndPoint)socket.LocalEndPoint!);
            using TimeLimit limit = new(options.HandshakeTimeout, time, cancellationToken);
            connection = Adopt(await options.Security.OpenOutgoingAsync(socket, server, limit.Token).ConfigureAwait(false));
            await connection.GreetAsync(greeting, limit.Token).ConfigureAwait(false);
            await options.Security.LogInAsync(connection.Stream, limit.Token).ConfigureAwait(false);
            return connection;
        }
        catch
        {
            Abandon(socket, connection);
            throw;
        }
    }

    private void Abandon(Socket socket, ElectionConnection? connection)
    {
        if (connection is not null)
            Release(connection);
        socket.Dispose();
    }

    /// <summary>Builds a greeting with this server's configured address or, if that is a wildcard, the socket's address.</summary>
    private ElectionGreeting Greeting(IPEndPoint local)
    {
        IPAddress ip = local.Address.IsIPv4MappedToIPv6 ? local.Address.MapToIPv4() : local.Address;
        HostPort own = _addresses.Own(options.MyId) ?? new HostPort(ip.ToString(), ((IPEndPoint?)_listeners.FirstOrDefault()?.LocalEndPoint)?.Port ?? 0);
        return new ElectionGreeting(ElectionGreeting.OneAddress, options.MyId, [own]);
    }

    /// <summary>
    /// Passes an event to <see cref="ElectionLinks"/> and performs the resulting actions. Reachability changes are queued under the lock to
    /// keep their order. The other actions each target one specific connection, so they can run outside the lock.
    /// </summary>
    private void Apply<T>(Action<ElectionLinks, T> decide, T argument)
    {
        ElectionLinkAction[] actions;
        bool hasNews = false;
        lock (_lock)
        {
            decide(_links, argument);
            actions = [.. _links.Actions];
            _links.Actions.Clear();
            foreach (ElectionLinkAction action in actions)
            {
                if (action.Kind is ElectionLinkActionKind.Reachable or ElectionLinkActionKind.Unreachable)
                    hasNews |= _inbox.Put(action.Server, action.Kind == ElectionLinkActionKind.Reachable);
            }
        }

        if (hasNews)
            events.Arrived();
        foreach (ElectionLinkAction action in actions)
            Do(action);
    }

    private void Do(ElectionLinkAction action)
    {
        switch (action.Kind)
        {
            case ElectionLinkActionKind.Open:
                Run(() => OpenAsync(action.Server, action.Addresses));
                break;
            case ElectionLinkActionKind.Reconnect:
                Run(() => ReconnectLaterAsync(action.Server, TimeSpan.FromMilliseconds(action.Number)));
                break;
            case ElectionLinkActionKind.Close:
                if (_connections.TryGetValue(action.Number, out ElectionConnection? closing))
                    Release(closing);
                break;
            case ElectionLinkActionKind.Use:
                if (_connections.TryGetValue(action.Number, out ElectionConnection? used))
                    Use(action.Server, used);
                else
                    Apply(static (links, it) => links.Lost(it.Server, it.Number), action);
                break;
            case ElectionLinkActionKind.Write:
                if (_connections.TryGetValue(action.Number, out ElectionConnection? writing))
                    writing.Signal();
                break;
            case ElectionLinkActionKind.Reachable or ElectionLinkActionKind.Unreachable:
            default:
                break;
        }
    }

    private async Task ReconnectLaterAsync(long server, TimeSpan pause)
    {
        await Task.Delay(pause, TimeProvider.System, _scope.Stopping).ConfigureAwait(false);
        Apply(static (links, id) => links.Reconnect(id), server);
    }

    private void Use(long server, ElectionConnection connection)
    {
        connection.HeardAt = time.GetTimestamp();

        // Set the server id first, so that a concurrent partition is noticed either by CutBlocked or by the check below.
        connection.Server = server;
        if (options.Gate.Blocks(server))
            Release(connection);
        lock (_lock)
        {
            // A connection that has already been replaced must not be reported after its replacement.
            if (_connections.ContainsKey(connection.Number))
                options.Observer?.Connected(server, connection.Stream);
        }

        Run(() => ReadAsync(server, connection));
        Run(() => WriteAsync(server, connection));
    }

    private async Task ReadAsync(long server, ElectionConnection connection)
    {
        long openedAt = TimeProvider.System.GetTimestamp();
        try
        {
            while (await connection.ReadAsync(_scope.Stopping).ConfigureAwait(false) is { } notification)
            {
                connection.HeardAt = time.GetTimestamp();
                lock (_lock)
                    _links.Received(server, notification.HeartbeatTimeout > 0);
                if (_inbox.Put(server, notification, connection))
                    events.Arrived();

                // This starts the peer check, whose result must reach the event loop after the notification.
                options.Observer?.Received(server, connection.Stream, notification);
            }
        }
        catch (Exception e) when (IsOrdinary(e))
        {
            if (e is JuteFormatException)
                events.Refused(connection.Stream.Remote, e.Message);
        }
        finally
        {
            Release(connection);
            options.Observer?.Closed(server, connection.Stream);
            bool wasBrief = TimeProvider.System.GetElapsedTime(openedAt) < SettleTime;
            Apply(static (links, it) => links.Lost(it.server, it.Number, it.wasBrief), (server, connection.Number, wasBrief));
        }
    }

    private async Task WriteAsync(long server, ElectionConnection connection)
    {
        try
        {
            while (true)
            {
                while (TryTake(server, connection, out ReadOnlyMemory<byte> message))
                {
                    using TimeLimit limit = Limit(options.HandshakeTimeout);
                    await connection.Stream.WriteAsync(message, limit.Token).ConfigureAwait(false);
                }

                await connection.WaitForMessageAsync(_scope.Stopping).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (IsOrdinary(e))
        {
            // Closing the connection makes its reader task fail and report the loss.
            Release(connection);
        }
    }

    private bool TryTake(long server, ElectionConnection connection, out ReadOnlyMemory<byte> message)
    {
        lock (_lock)
            return _links.TryTake(server, connection.Number, out message);
    }

    internal static void Prepare(Socket socket, ElectionTransportOptions options)
    {
        socket.NoDelay = true;

        // Election connections are idle between elections. Keep-alive packets stop a firewall from forgetting them.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
        }
        catch (SocketException)
        {
            // A system without these options uses its own intervals.
        }

        // Without TCP_USER_TIMEOUT, TCP retransmits for 15 minutes with growing delays, and recovers late after a partition heals.
        if (OperatingSystem.IsLinux())
            socket.SetRawSocketOption(Tcp, TcpUserTimeout, BitConverter.GetBytes((int)options.HandshakeTimeout.TotalMilliseconds));
    }

    private ElectionConnection Adopt(PeerStream stream)
    {
        ElectionConnection connection = new(Interlocked.Increment(ref _lastNumber), stream);
        _connections[connection.Number] = connection;
        return connection;
    }

    public void Release(ElectionConnection connection)
    {
        _connections.TryRemove(connection.Number, out _);
        connection.Dispose();
    }

    private TimeLimit Limit(TimeSpan timeout) => new(timeout, time, _scope.Stopping);

    private void Run(Func<Task> work)
    {
        if (!_scope.Stopping.IsCancellationRequested)
            RunEvenIfStopping(work);
    }

    /// <summary>Runs a task that disposal waits for. An unexpected exception stops the server.</summary>
    private void RunEvenIfStopping(Func<Task> work) => _scope.Run(async () =>
    {
        try
        {
            await work().ConfigureAwait(false);
        }
        catch (Exception e) when (IsOrdinary(e))
        {
            // The transport is stopping.
        }
        catch (Exception e)
        {
            events.Failed(e);
        }
    });

    private static bool IsOrdinary(Exception e) =>
        e is IOException or SocketException or JuteFormatException or OperationCanceledException or ObjectDisposedException
            or System.Threading.Channels.ChannelClosedException;
}
