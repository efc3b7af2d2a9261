using System.Net;
using System.Net.Sockets;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Stands in for the client Service: it forwards each new connection to the next ready pod.</summary>
internal sealed class ServiceProxy : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _accepting;

    public ServiceProxy(Kubelet kubelet)
    {
        _listener.Start();
        _accepting = AcceptAsync(kubelet);
    }

    public string Address => _listener.LocalEndpoint.ToString()!;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
        _stop.Dispose();
    }

    private static async Task ForwardAsync(TcpClient client, Pod? pod, CancellationToken stop)
    {
        using (client)
        {
            if (pod is null)
                return;

            using var server = new TcpClient { NoDelay = true };
            client.NoDelay = true;
            await server.ConnectAsync(pod.Address, pod.Port("client"), stop);
            (NetworkStream near, NetworkStream far) = (client.GetStream(), server.GetStream());
            await Task.WhenAny(near.CopyToAsync(far, stop), far.CopyToAsync(near, stop));
        }
    }

    private async Task AcceptAsync(Kubelet kubelet)
    {
        for (int count = 0; ; count++)
        {
            TcpClient client = await _listener.AcceptTcpClientAsync(_stop.Token);
            Pod[] ready = kubelet.Ready;

            // A failure closes the client's connection, which is how the client learns of it.
            _ = ForwardAsync(client, ready.Length == 0 ? null : ready[count % ready.Length], _stop.Token);
        }
    }
}
