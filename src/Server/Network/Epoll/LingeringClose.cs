namespace Coordination.Server.Network;

/// <summary>
/// Closes sockets gracefully by discarding their input until the peer closes too. Closing a socket with unread input resets the connection,
/// and the peer would lose the last bytes sent to it, such as a reply or the last commits. Used only on the polling thread.
/// </summary>
/// <param name="timeout">Milliseconds for the peer to close its side.</param>
internal sealed class LingeringClose(PollingThread thread, int timeout = 1000)
{
    /// <summary>The shorter timeout while the server stops, in milliseconds.</summary>
    private const int TimeoutAtStop = 200;

    /// <summary>Limits how much is discarded per epoll event. Each read discards up to 1 MiB.</summary>
    private const int MaxReadsPerEvent = 16;

    private readonly Dictionary<int, (long Number, Action Closed)> _sockets = [];
    private long _last;
    private Action? _ended;

    /// <summary>Closes the sending side and takes ownership of the socket.</summary>
    /// <param name="descriptor">A socket that epoll already watches.</param>
    /// <param name="closed">Runs when the descriptor is closed.</param>
    public void Begin(int descriptor, Action closed)
    {
        TcpSocket.EndSending(descriptor);
        if (!Drain(descriptor))
        {
            TcpSocket.Close(descriptor);
            closed();
            return;
        }

        long number = ++_last;
        _sockets[descriptor] = (number, closed);
        thread.RunLater(timeout, () =>
        {
            if (_sockets.TryGetValue(descriptor, out (long Number, Action Closed) present) && present.Number == number)
                Close(descriptor);
        });
    }

    /// <summary>Handles an epoll event for a closing socket: discards its input, and closes it if the peer has finished.</summary>
    public void Ready(int descriptor)
    {
        if (_sockets.ContainsKey(descriptor) && !Drain(descriptor))
            Close(descriptor);
    }

    /// <summary>Closes the remaining sockets when the server stops.</summary>
    /// <param name="waitsForPeers">Whether to wait briefly for the peers.</param>
    /// <param name="ended">Runs when no socket is left.</param>
    public void End(bool waitsForPeers, Action ended)
    {
        _ended = ended;
        if (!waitsForPeers)
            CloseAll();
        else if (_sockets.Count > 0)
            thread.RunLater(TimeoutAtStop, CloseAll);
        NotifyIfEmpty();
    }

    /// <summary>Discards the available input.</summary>
    /// <returns>False if the socket can be closed now.</returns>
    private static bool Drain(int descriptor)
    {
        for (int i = 0; i < MaxReadsPerEvent; i++)
        {
            int count = TcpSocket.Discard(descriptor);
            if (count <= 0)
                return count == TcpSocket.WouldBlock;
        }

        // The peer is still sending a lot of data after the close, so stop waiting for it.
        return false;
    }

    private void CloseAll()
    {
        foreach (int descriptor in _sockets.Keys.ToArray())
            Close(descriptor);
    }

    private void Close(int descriptor)
    {
        _sockets.Remove(descriptor, out (long Number, Action Closed) socket);
        TcpSocket.Close(descriptor);
        socket.Closed();
        NotifyIfEmpty();
    }

    private void NotifyIfEmpty()
    {
        if (_sockets.Count == 0)
            _ended?.Invoke();
    }
}
