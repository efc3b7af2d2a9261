using System.Net;
using System.Net.Sockets;
using Coordination.Protocol;
using Coordination.Server.Configuration;

namespace Coordination.Server.Network.Ensemble;

/// <summary>
/// One attempt to connect to a leader or an observer master. It runs on its own thread, because the epoll transport must not
/// depend on the thread pool.
/// </summary>
internal sealed class LeaderDialer
{
    /// <summary>How often a pending connect checks for cancellation.</summary>
    private const int PollMicroseconds = 50_000;

    private static readonly TimeSpan LookupPoll = TimeSpan.FromMilliseconds(10);

    private readonly object _gate = new();
    private readonly long _start;
    private readonly long _number;
    private readonly long _server;
    private readonly ITransport _transport;
    private readonly ILearnerEvents _events;
    private readonly LearnerTransportOptions _options;
    private readonly TimeSpan _timePerAddress;
    private readonly IEnumerator<IPEndPoint> _candidates;
    private string _failure = "its address is unknown";
    private HostAddresses? _found;
    private volatile bool _isCanceled;

    /// <summary>Starts the attempt. Unless the attempt is canceled, its result is reported to <paramref name="events"/>.</summary>
    public LeaderDialer(
        long number, long server, IReadOnlyList<HostPort> addresses, ITransport transport, ILearnerEvents events, LearnerTransportOptions options)
    {
        (_number, _server, _transport, _events, _options) = (number, server, transport, events, options);
        _start = options.Time.GetTimestamp();

        // Limit the time per address, so that an unresponsive one leaves enough time to try the others and to retry.
        _timePerAddress = options.ConnectLimit / Math.Max(2, addresses.Count * 2);
        _candidates = Candidates(addresses).GetEnumerator();
        Continue(_failure);
    }

    private bool HasTime => _options.Time.GetElapsedTime(_start) < _options.ConnectLimit;

    public void Cancel()
    {
        lock (_gate)
        {
            _isCanceled = true;
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Tries the remaining addresses. Also called after a failed handshake, which counts as a failed connect.</summary>
    private void Continue(string failure)
    {
        _failure = failure;
        new Thread(Run) { IsBackground = true, Name = "Coordination connect" }.Start();
    }

    private void Run()
    {
        try
        {
            while (!_isCanceled && HasTime && _candidates.MoveNext())
            {
                if (TryConnect(_candidates.Current) is { } socket)
                {
                    _transport.Adopt(new DialedSocket(socket, _candidates.Current, _server), Opened, Continue);
                    return;
                }
            }

            if (!_isCanceled)
                _events.LeaderUnreachable(_number, _failure);
        }
        catch (Exception e)
        {
            _events.Failed(e);
        }
    }

    private void Opened(ClientConnection connection)
    {
        if (_isCanceled)
            connection.Abort();
        else
            _events.LeaderReached(_number, connection);
    }

    /// <summary>Lists the addresses to try. Host names are resolved again for each retry, in case a server has moved.</summary>
    private IEnumerable<IPEndPoint> Candidates(IReadOnlyList<HostPort> addresses)
    {
        for (int i = 0; i < _options.Tries && (i == 0 || Pause(_options.Pause)); i++)
        {
            if (_options.Gate.Blocks(_server))
            {
                _failure = "it is blocked by a simulated partition";
                continue;
            }

            foreach (HostPort address in addresses)
            {
                foreach (IPAddress ip in Resolve(address))
                    yield return new IPEndPoint(ip, address.Port);
            }
        }
    }

    /// <returns>False if the attempt was canceled or its time limit has passed.</returns>
    private bool Pause(TimeSpan duration)
    {
        lock (_gate)
        {
            if (!_isCanceled)
                Monitor.Wait(_gate, duration);
            return !_isCanceled && HasTime;
        }
    }

    private IReadOnlyList<IPAddress> Resolve(HostPort address)
    {
        if (address.IsWildcard)
        {
            _failure = WildcardAddress.ExplainUnreachable(_server, address);
            return [];
        }

        PeerHost host = _options.Resolver.HostOf(address.Host);
        _found = host.Refresh();
        while (_found is { Addresses.Count: 0, Lookup.IsCompleted: false } && Pause(LookupPoll))
            _found = host.Known;

        _found = host.Known;
        if (_found.Addresses.Count == 0)
            _failure = _found.Failure;
        return _found.Addresses;
    }

    /// <summary>
    /// Connects without .NET's asynchronous socket methods. They would permanently register the socket with the runtime's epoll thread,
    /// although the server may poll the socket on its own thread.
    /// </summary>
    private Socket? TryConnect(IPEndPoint remote)
    {
        Socket? socket = null;
        try
        {
            socket = new Socket(remote.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false, NoDelay = true };
            if (_options.KeepAlive)
                socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            try
            {
                socket.Connect(remote);
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
            {
                WaitForConnect(socket);
            }

            return socket;
        }
        catch (SocketException e)
        {
            socket?.Dispose();
            _failure = $"{remote}: {e.Message}";
            return null;
        }
    }

    private void WaitForConnect(Socket socket)
    {
        long start = _options.Time.GetTimestamp();

        // Poll for both writability and errors: Windows signals a failed connect only as an error, whereas Unix also signals it as
        // writable.
        while (!socket.Poll(PollMicroseconds, SelectMode.SelectWrite) && !socket.Poll(0, SelectMode.SelectError))
        {
            bool hasMoved = _found is { Outdated.IsCompleted: true };
            if (_isCanceled || hasMoved || !HasTime || _options.Time.GetElapsedTime(start) >= _timePerAddress)
                throw new SocketException((int)SocketError.TimedOut);
        }

        if ((int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)! is not 0 and var error)
            throw new SocketException(error);
    }
}
