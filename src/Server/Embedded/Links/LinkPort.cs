using System.Net;
using System.Net.Sockets;
using Coordination.Server.Network;

namespace Coordination.Server.Embedded;

/// <summary>
/// A listening port of an <see cref="EmbeddedLink"/>, which forwards connections to one server. The port number stays the same when the
/// link refuses connections and later accepts them again.
/// </summary>
internal sealed class LinkPort : IDisposable
{
    private readonly ReservedPort _port = new();
    private readonly IPEndPoint _target;
    private readonly LinkFaults _faults;
    private readonly Lock _gate = new();
    private readonly HashSet<LinkConnection> _connections = [];
    private Socket? _listener;
    private Task _accepting = Task.CompletedTask;
    private bool _isDisposed;

    public LinkPort(IPEndPoint target, LinkFaults faults)
    {
        _target = target;
        _faults = faults;
        _port.AllowListener();
        Listen();
    }

    public int Port => _port.Port;

    public void Listen()
    {
        lock (_gate)
        {
            if (_listener is not null || _isDisposed)
                return;

            Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                // Linux only: on Windows, ReuseAddress would take the port from another listener.
                if (Storage.NativeLinux.IsEnabled)
                    listener.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
                listener.Bind(new IPEndPoint(IPAddress.Loopback, Port));
                listener.Listen();
            }
            catch
            {
                listener.Dispose();
                throw;
            }

            _listener = listener;
            _accepting = Task.Run(() => AcceptAsync(listener));
        }
    }

    public Task CutAsync()
    {
        LinkConnection[] connections;
        lock (_gate)
            connections = [.. _connections];
        return Task.WhenAll(connections.Select(static connection => connection.CutAsync()));
    }

    /// <summary>Stops listening and resets all connections.</summary>
    /// <returns>A task that completes when they are closed.</returns>
    public async Task RefuseAsync()
    {
        Task accepting;
        lock (_gate)
        {
            _listener?.Dispose();
            _listener = null;
            accepting = _accepting;
        }

        // Wait for the accept loop, so that a connection it has just accepted is reset too.
        await accepting.ConfigureAwait(false);
        await CutAsync().ConfigureAwait(false);
    }

    /// <summary>Releases the port number. Call <see cref="RefuseAsync"/> first.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _port.Dispose();
        }
    }

    private async Task AcceptAsync(Socket listener)
    {
        while (true)
        {
            Socket client;
            try
            {
                client = await SocketAccept.NextAsync(listener, CancellationToken.None);
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionReset or SocketError.ConnectionAborted)
            {
                // On Windows and macOS, an accept fails if the client has already disconnected.
                continue;
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                return;
            }

            LinkConnection connection = new(client, _faults);
            lock (_gate)
            {
                _connections.Add(connection);
                connection.Start(_target, () => Forget(connection));
            }
        }
    }

    private void Forget(LinkConnection connection)
    {
        lock (_gate)
            _connections.Remove(connection);
    }
}
