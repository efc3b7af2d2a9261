using System.Net;
using System.Net.Sockets;
using Coordination.Recipes;

namespace Coordination.ServiceDiscovery;

/// <summary>Abandons a connection attempt that an instance does not answer, if the request can go to another instance.</summary>
/// <remarks><see cref="SocketsHttpHandler.ConnectTimeout"/> would also apply to the last instance, and to the client's other hosts.</remarks>
internal sealed class ConnectLimit(Func<SocketsHttpConnectionContext, CancellationToken, ValueTask<Stream>> connect, TimeProvider time)
{
    /// <summary>The request option that names the instance to limit. Without it, there is no limit.</summary>
    public static readonly HttpRequestOptionsKey<InstanceEndpoint?> AppliesTo = new("coordination.service.connect-limit");

    // Allows for one lost SYN packet, which TCP resends after a second.
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(2);

    public static void AddTo(HttpMessageHandler primary, TimeProvider time)
    {
        try
        {
            if (PrimaryHandler.SocketsOf(primary) is { } sockets && sockets.ConnectCallback?.Target is not ConnectLimit)
                sockets.ConnectCallback = new ConnectLimit(sockets.ConnectCallback ?? ConnectSocketAsync, time).ConnectAsync;
        }
        catch (InvalidOperationException)
        {
            // A shared handler cannot be changed after it has sent a request. Its own ConnectTimeout applies.
        }
    }

    private static async ValueTask<Stream> ConnectSocketAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.NoDelay = true;
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // The connection may go to a proxy or to the target of a redirect instead.
    private static bool IsAt(DnsEndPoint target, Uri instance) => target.Port == instance.Port && target.Host.Trim('[', ']') == instance.IdnHost;

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        context.InitialRequestMessage.Options.TryGetValue(AppliesTo, out InstanceEndpoint? instance);
        if (instance is null || !IsAt(context.DnsEndPoint, instance.Url))
            return await connect(context, cancellationToken).ConfigureAwait(false);

        // Queued HTTP/2 requests try to connect one after another, so their waits would add up.
        if (instance.IsDown)
            throw new SocketException((int)SocketError.TimedOut);

        using CancellationTokenSource deadline = new(Limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        try
        {
            return await connect(context, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            SocketException timeout = new((int)SocketError.TimedOut);
            instance.ReportFailure(timeout);
            throw timeout;
        }
    }
}
