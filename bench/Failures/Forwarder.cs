using System.Net;
using System.Net.Sockets;

namespace Coordination.Bench.Failures;

/// <summary>One address that passes its first connection to the first server, and each later one to a random server.</summary>
internal sealed class Forwarder : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private int _accepted;
    private int _forgotten;

    public Forwarder(IReadOnlyList<IPEndPoint> servers)
    {
        _listener.Start();
        _ = AcceptAsync(servers);
    }

    public string Address => $"{_listener.LocalEndpoint}";

    /// <summary>Drops all further bytes of the open connections, as a firewall does that has lost their state.</summary>
    public void ForgetConnections() => Volatile.Write(ref _forgotten, Volatile.Read(ref _accepted));

    public void Dispose() => _listener.Dispose();

    private async Task AcceptAsync(IReadOnlyList<IPEndPoint> servers)
    {
        while (true)
        {
            Socket client = await _listener.AcceptSocketAsync();
            int number = Interlocked.Increment(ref _accepted);
            _ = ForwardAsync(client, servers[number == 1 ? 0 : Random.Shared.Next(servers.Count)], number);
        }
    }

    private async Task ForwardAsync(Socket client, IPEndPoint target, int number)
    {
        using (client)
        {
            using Socket server = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            client.NoDelay = true;
            await server.ConnectAsync(target);
            await Task.WhenAll(CopyAsync(client, server, number), CopyAsync(server, client, number));
        }
    }

    private async Task CopyAsync(Socket from, Socket to, int number)
    {
        byte[] buffer = new byte[16 << 10];
        try
        {
            while (await from.ReceiveAsync(buffer) is > 0 and int count)
            {
                if (number > Volatile.Read(ref _forgotten))
                    await to.SendAsync(buffer.AsMemory(0, count));
            }
        }
        finally
        {
            if (number > Volatile.Read(ref _forgotten))
                to.Shutdown(SocketShutdown.Send);
        }
    }
}
