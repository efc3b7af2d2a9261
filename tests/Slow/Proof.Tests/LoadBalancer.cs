using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>One address that passes each connection to the next of several servers, as a Kubernetes Service does.</summary>
internal sealed class LoadBalancer : IAsyncDisposable
{
    private readonly ConcurrentDictionary<Socket, bool> _isForgotten = new();
    private readonly FaultProxy _proxy;
    private int _connections;

    public LoadBalancer(params string[] servers) => _proxy = FaultProxy.Start(
        async token =>
        {
            Socket server = await FaultProxy.ConnectAsync(IPEndPoint.Parse(servers[(Interlocked.Increment(ref _connections) - 1) % servers.Length]), token);
            _isForgotten[server] = false;
            return server;
        },
        () => RelayAsync);

    public string ConnectionString => _proxy.ConnectionString;

    /// <summary>Drops all further bytes of the open connections, as a firewall does that has lost their state.</summary>
    public void ForgetConnections()
    {
        foreach (Socket server in _isForgotten.Keys)
            _isForgotten[server] = true;
    }

    public ValueTask DisposeAsync() => _proxy.DisposeAsync();

    private async Task RelayAsync(Socket from, Socket to, FrameDirection direction, CancellationToken cancellationToken)
    {
        Socket server = direction == FrameDirection.ToServer ? to : from;
        byte[] buffer = new byte[4096];
        while (await from.ReceiveAsync(buffer, cancellationToken) is > 0 and int count)
        {
            if (!_isForgotten[server])
                await to.SendAsync(buffer.AsMemory(0, count), cancellationToken);
        }

        if (_isForgotten[server])
            await Task.Delay(Timeout.Infinite, cancellationToken);
    }
}
