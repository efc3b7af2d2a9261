using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace Coordination.Client;

/// <summary>
/// Searches for a server with a quorum while the client is connected to a read-only server. It sends <c>isro</c> to every server at growing
/// intervals. It runs on the thread pool, because no deadline depends on it.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "Stop disposes the source.")]
internal sealed class ReadWriteSearch(HostAddresses hosts, TlsSettings? tls, TimeProvider pauses, TimeProvider timeouts, RequestInbox inbox)
{
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(1);

    private CancellationTokenSource? _search;

    /// <summary>
    /// Starts a search. <paramref name="found"/> receives the address and the host under the I/O lock, unless the search was stopped.
    /// </summary>
    public void Start(ServerList list, Action<IPEndPoint, string> found)
    {
        CancellationTokenSource search = _search = new();
        CancellationToken stopped = search.Token;
        ServerAddress[] servers = [.. list.Servers];
        _ = Task.Run(
            async () =>
            {
                (ServerAddress server, IPEndPoint endPoint) = await RunAsync(servers, stopped);
                inbox.TryPost(() =>
                {
                    if (_search == search)
                        found(endPoint, server.Host);
                });
            },
            CancellationToken.None);
    }

    public void Stop()
    {
        _search?.Cancel();
        _search?.Dispose();
        _search = null;
    }

    private async Task<(ServerAddress Server, IPEndPoint EndPoint)> RunAsync(ServerAddress[] servers, CancellationToken cancellationToken)
    {
        for (TimeSpan delay = FirstDelay; ; delay = Durations.Min(delay * 2, MaxDelay))
        {
            await Task.Delay(delay, pauses, cancellationToken);

            // The timer fires on the I/O thread, which must not run the search.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            foreach (ServerAddress server in servers)
            {
                foreach (IPAddress address in await ResolveAsync(server.Host, cancellationToken))
                {
                    var endPoint = new IPEndPoint(address, server.Port);
                    if (await HasQuorumAsync(endPoint, server.Host, cancellationToken))
                        return (server, endPoint);
                }
            }
        }
    }

    private async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        var refreshed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        hosts.Refresh(host, _ => refreshed.SetResult());

        // After a timeout, use the last good addresses. The timer fires on the I/O thread, so continue on another thread.
        await refreshed.Task.WaitAsync(hosts.WaitFor(host, ResponseTimeout), timeouts, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return hosts.LastGood(host);
    }

    private async Task<bool> HasQuorumAsync(IPEndPoint endPoint, string host, CancellationToken cancellationToken)
    {
        using CancellationTokenSource timeout = new(ResponseTimeout, timeouts);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        using Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(endPoint, limit.Token);
            await using Stream stream = await StreamAsync(socket, host, limit.Token);
            await stream.WriteAsync("isro"u8.ToArray(), limit.Token);
            byte[] response = new byte[3];
            int length = await stream.ReadAtLeastAsync(response, response.Length, throwOnEndOfStream: false, limit.Token);
            return response.AsSpan(0, length).SequenceEqual("rw"u8);
        }
        catch (Exception e) when (e is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
        {
            // The application's callbacks can throw any exception, and certificate files can be briefly unreadable. The search continues.
            return false;
        }
    }

    private async Task<Stream> StreamAsync(Socket socket, string host, CancellationToken cancellationToken)
    {
        var plain = new NetworkStream(socket, ownsSocket: false);
        if (tls is null)
            return plain;

        var encrypted = new SslStream(plain);
        await encrypted.AuthenticateAsClientAsync(tls.For(host), cancellationToken);
        return encrypted;
    }
}
