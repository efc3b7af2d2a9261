using System.Runtime.CompilerServices;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Notices when a primary handler writes a request to an HTTP/1 connection, new or pooled, and when the response begins.</summary>
/// <remarks>
/// If such a connection closes before the response, .NET resends a request without content, and reports only that the next connection was
/// refused. A connection that had closed earlier is discarded without a write. HTTP/2 and HTTP/3 resend only unprocessed requests.
/// </remarks>
internal sealed class ConnectionWatch(Func<SocketsHttpPlaintextStreamFilterContext, CancellationToken, ValueTask<Stream>>? filter)
{
    private static readonly Lock Gate = new();

    // An HTTP/1 request is written in the execution context of its caller.
    private readonly AsyncLocal<Traffic?> _current = new();

    /// <summary>Returns the handler's watch, or null if its connections cannot be observed.</summary>
    public static ConnectionWatch? AddTo(HttpMessageHandler primary)
    {
        try
        {
            if (PrimaryHandler.SocketsOf(primary) is not { } sockets)
                return null;

            // Several HttpClients that share the primary handler can be created concurrently.
            lock (Gate)
            {
                if (sockets.PlaintextStreamFilter?.Target is not ConnectionWatch watch)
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

    /// <summary>Records what the calling async method sends from now on.</summary>
    public Traffic Begin() => _current.Value = new();

    private async ValueTask<Stream> FilterAsync(SocketsHttpPlaintextStreamFilterContext context, CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        Stream stream = filter is null ? context.PlaintextStream : await filter(context, cancellationToken);

        // A tunnel through a proxy also carries the TLS handshake, which is not the request.
        return context.NegotiatedHttpVersion.Major == 1 && context.InitialRequestMessage.Method != HttpMethod.Connect
            ? new WatchedStream(stream, _current)
            : stream;
    }

    /// <summary>The traffic of one call to the primary handler.</summary>
    internal sealed class Traffic
    {
        public bool WasWritten { get; set; }

        /// <summary>Whether the request was written, and no byte has been read since.</summary>
        public bool IsUnanswered { get; set; }
    }

    private sealed class WatchedStream(Stream inner, AsyncLocal<Traffic?> current) : UnseekableStream
    {
        // On a pooled connection, the read of a response can begin before its request exists, in another execution context.
        private volatile Traffic? _lastWriter;

        public override bool CanRead => inner.CanRead;

        public override bool CanWrite => inner.CanWrite;

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override int Read(Span<byte> buffer) => NoteRead(inner.Read(buffer));

        public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        // This must complete synchronously if the inner stream does, because .NET recognizes a closed pooled connection by that.
        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            ValueTask<int> read = inner.ReadAsync(buffer, cancellationToken);
            if (!read.IsCompleted)
                await LeaveContext.Now();
            return NoteRead(await read);
        }

        public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            NoteWrite();
            inner.Write(buffer);
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            NoteWrite();
            return inner.WriteAsync(buffer, cancellationToken);
        }

        public override void Flush() => inner.Flush();

        public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

        protected override void Dispose(bool disposing)
        {
            if (disposing)
                inner.Dispose();
            base.Dispose(disposing);
        }

        private void NoteWrite()
        {
            if ((_lastWriter = current.Value) is { } traffic)
                traffic.WasWritten = traffic.IsUnanswered = true;
        }

        private int NoteRead(int count)
        {
            if (count > 0)
                _lastWriter?.IsUnanswered = false;
            return count;
        }
    }
}
