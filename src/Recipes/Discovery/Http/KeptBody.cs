using System.Net;
using System.Net.Http.Headers;
using System.Net.Http.Json;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Keeps the bytes of one call's JSON while they are sent, because serializing it again could find an iterator used up.</summary>
internal sealed class KeptBody(JsonContent source)
{
    private const int MaxLength = 1024 * 1024;

    private int _serializations;
    private volatile List<byte[]>? _chunks;

    /// <summary>Gets the caller's content.</summary>
    public JsonContent Source => source;

    /// <summary>Gets a value indicating whether the value has not been serialized, or was serialized once and kept in full.</summary>
    public bool IsIntact => Volatile.Read(ref _serializations) == (_chunks is null ? 0 : 1);

    public static KeptBody? Of(HttpRequestMessage request) => request.Content is JsonContent json ? new(json) : null;

    /// <summary>Returns content that takes the place of <see cref="Source"/> for one attempt.</summary>
    public HttpContent NewContent()
    {
        Content content = new(this);
        foreach ((string name, HeaderStringValues values) in source.Headers.NonValidated)
            content.Headers.TryAddWithoutValidation(name, values);
        return content;
    }

    private async Task CopyToAsync(Stream stream, CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        if (_chunks is { } kept)
        {
            foreach (byte[] chunk in kept)
                await stream.WriteAsync(chunk, cancellationToken);
            return;
        }

        Interlocked.Increment(ref _serializations);
        using Recorder recorder = new(stream);
        try
        {
            await source.CopyToAsync(recorder, cancellationToken);
            _chunks = recorder.Chunks;
        }
        finally
        {
            await recorder.Sent.ConfigureAwait(RetryRules.NoThrow);
        }

        await recorder.Sent;
    }

    private sealed class Content(KeptBody body) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) => body.CopyToAsync(stream, default);

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
            body.CopyToAsync(stream, cancellationToken);

        // A custom primary handler can read the body synchronously. It is then not kept.
        protected override void SerializeToStream(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            Interlocked.Increment(ref body._serializations);
            body.Source.CopyTo(stream, context, cancellationToken);
        }

        protected override bool TryComputeLength(out long length) => (length = body.Source.Headers.ContentLength ?? -1) >= 0;
    }

    /// <summary>Within the limit, the serializer does not wait for the network, because an HTTP/2 refusal cancels an unfinished body.</summary>
    private sealed class Recorder(Stream transport) : UnseekableStream
    {
        private long _length;

        public List<byte[]>? Chunks { get; private set; } = [];

        /// <summary>Gets the task of the latest write or flush, which runs after all earlier ones.</summary>
        public Task Sent { get; private set; } = Task.CompletedTask;

        public override bool CanRead => false;

        public override bool CanWrite => true;

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if ((_length += buffer.Length) > MaxLength)
                Chunks = null;
            if (Chunks is null || Sent.IsCompleted)
                await Sent;
            if (Chunks is null)
            {
                await transport.WriteAsync(buffer, cancellationToken);
                return;
            }

            byte[] chunk = buffer.ToArray();
            Chunks.Add(chunk);
            Sent = AfterAsync(Sent, () => transport.WriteAsync(chunk, cancellationToken).AsTask());
        }

        public override Task FlushAsync(CancellationToken cancellationToken)
        {
            Sent = AfterAsync(Sent, () => transport.FlushAsync(cancellationToken));
            return Task.CompletedTask;
        }

        public override void Flush() => _ = FlushAsync(CancellationToken.None);

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        private static async Task AfterAsync(Task earlier, Func<Task> next)
        {
            await earlier;
            await next();
        }
    }
}
