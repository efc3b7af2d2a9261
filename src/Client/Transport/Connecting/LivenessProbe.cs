using System.Net;
using System.Net.Sockets;

namespace Coordination.Client;

/// <summary>
/// Asks whether a server's process is running, without a session and without blocking. A TCP connection proves nothing, because the kernel
/// accepts it for a stopped process too. So the probe sends <c>srvr</c>. On a TLS port, it ends its own stream and waits for the server to
/// close the connection, because a TLS handshake would add to the load that may have caused the delay.
/// </summary>
internal sealed class LivenessProbe : IDisposable
{
    private readonly ServerConnection _connection;
    private readonly bool _isSecure;

    public LivenessProbe(IPEndPoint endPoint, string host, bool isSecure, TimeSpan now)
    {
        (_isSecure, StartedAt) = (isSecure, now);
        _connection = new(endPoint, host, maxFrame: 0, deadline: default);
        if (!_connection.BeginConnect())
            Dispose();
    }

    public IPEndPoint EndPoint => _connection.EndPoint;

    public string Host => _connection.Host;

    public TimeSpan StartedAt { get; }

    /// <summary>Whether the server has answered or has closed the connection, as it does at its connection limit.</summary>
    public bool HasReacted { get; private set; }

    public bool IsSent { get; private set; }

    public bool HasAnswered { get; private set; }

    public void Poll()
    {
        if (_connection.IsClosed)
            return;

        if (!IsSent)
        {
            SendIfConnected();
        }
        else if (_connection.Receive() is not ReceiveResult.Empty and var result)
        {
            (HasReacted, HasAnswered) = (true, _isSecure || result != ReceiveResult.Ended);
            Dispose();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_connection.IsClosed)
            _connection.Dispose();
    }

    private void SendIfConnected()
    {
        try
        {
            bool? isConnected = _connection.EndConnect(out SocketError error);
            IsSent = isConnected == true;
            HasReacted = error is SocketError.ConnectionReset or SocketError.Shutdown;
            if (isConnected == false)
                Dispose();
            else if (IsSent && _isSecure)
                _connection.Socket.Shutdown(SocketShutdown.Send);
            else if (IsSent)
                _connection.Socket.Send("srvr"u8);
        }
        catch (SocketException)
        {
            HasReacted = true;
            Dispose();
        }
    }
}
