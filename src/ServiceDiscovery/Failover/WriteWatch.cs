using Coordination.Recipes;

namespace Coordination.ServiceDiscovery;

/// <summary>Notices when a primary handler writes a request to an HTTP/1 connection, whether that is new or pooled.</summary>
/// <remarks>
/// If such a connection closes before the response, .NET resends a request without content, and reports only that the next connection was
/// refused. A connection that had closed earlier is discarded without a write. HTTP/2 and HTTP/3 resend only unprocessed requests.
/// </remarks>
internal sealed class WriteWatch(Func<SocketsHttpPlaintextStreamFilterContext, CancellationToken, ValueTask<Stream>>? filter)
{
    private static readonly Lock Gate = new();

    // An HTTP/1 request is written in the execution context of its caller.
    private readonly AsyncLocal<Attempt?> _current = new();

    /// <summary>Returns the handler's watch, or null if its writes cannot be observed.</summary>
    public static WriteWatch? AddTo(HttpMessageHandler primary)
    {
        try
        {
            if (PrimaryHandler.SocketsOf(primary) is not { } sockets)
                return null;

            // Several HttpClients that share the primary handler can be created concurrently.
            lock (Gate)
            {
                if (sockets.PlaintextStreamFilter?.Target is not WriteWatch watch)
                {
                    watch = new(sockets.PlaintextStreamFilter);
                    sockets.PlaintextStreamFilter = watch.FilterAsync;
                }

                return watch;
            }
        }
        catch (InvalidOperationException)
        {
            // A shared handler cannot be changed after it has sent a request.
            return null;
        }
    }

    /// <summary>Reports to an attempt what the calling async method sends from now on.</summary>
    public void ReportTo(Attempt attempt) => _current.Value = attempt;

    private async ValueTask<Stream> FilterAsync(SocketsHttpPlaintextStreamFilterContext context, CancellationToken cancellationToken)
    {
        Stream stream = filter is null ? context.PlaintextStream : await filter(context, cancellationToken).ConfigureAwait(false);

        // A tunnel through a proxy also carries the TLS handshake, which is not the request.
        return context.NegotiatedHttpVersion.Major == 1 && context.InitialRequestMessage.Method != HttpMethod.Connect
            ? new WatchedStream(stream, () => _current.Value?.WasWritten = true)
            : stream;
    }

    /// <summary>One call to the primary handler.</summary>
    internal sealed class Attempt
    {
        public bool WasWritten { get; set; }
    }
}
