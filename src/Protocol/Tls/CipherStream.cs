using System.Threading.Tasks.Sources;

namespace Coordination.Protocol;

/// <summary>
/// The stream under a <see cref="TlsStream"/>. It forwards to the network until <see cref="Detach"/>. Afterward it works in memory: reads
/// take the bytes given to <see cref="Feed"/>, and writes collect in <see cref="Output"/>. It holds a buffer only while output is waiting.
/// </summary>
internal sealed class CipherStream(Stream network, RecordSplitter? splitter) : Stream, IValueTaskSource<int>
{
    /// <summary>Guards a batch. Before <see cref="Detach"/>, another thread can dispose the stream or write in response to a read.</summary>
    private readonly Lock _batchLock = new();

    private bool _isBatching;
    private Stream? _network = network;
    private ManualResetValueTaskSourceCore<int> _source;
    private Memory<byte>? _pendingRead;
    private ReadOnlyMemory<byte> _input;
    private byte[] _output = [];
    private int _outputStart;
    private int _outputEnd;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Whether a read has used up the input and is waiting for <see cref="Feed"/>.</summary>
    public bool NeedsInput => _pendingRead is not null;

    public ReadOnlySpan<byte> Output => _output.AsSpan(_outputStart, _outputEnd - _outputStart);

    public int OutputLength => _outputEnd - _outputStart;

    public RecordSplitter? Splitter => splitter;

    private Stream Network => _network ?? throw new InvalidOperationException("A detached TLS stream does not support blocking reads.");

    /// <summary>Disposes the network stream, and continues in memory.</summary>
    public void Detach()
    {
        _network?.Dispose();
        _network = null;
    }

    /// <summary>Provides input, which must stay unchanged until <see cref="NeedsInput"/>.</summary>
    public void Feed(ReadOnlyMemory<byte> input)
    {
        splitter?.CountRecords(input.Span);
        _input = input;
        if (input.IsEmpty || _pendingRead is not { } buffer)
            return;

        // The reader continues inline and may start another read before SetResult returns.
        _pendingRead = null;
        _source.SetResult(TakeInput(buffer.Span));
    }

    /// <summary>Removes bytes from the start of <see cref="Output"/>.</summary>
    public void TakeOutput(int count)
    {
        _outputStart += count;
        if (_outputStart == _outputEnd)
            MoveOutput([]);
    }

    /// <summary>Ensures that the output buffer has space for <paramref name="count"/> more bytes.</summary>
    public void Reserve(int count)
    {
        if (_output.Length - _outputEnd < count)
            MoveOutput(BufferPool.Rent(Output.Length + count));
    }

    /// <summary>Collects asynchronous writes to the network until <see cref="SendBatchAsync"/>.</summary>
    public void BeginBatch(int expectedLength)
    {
        lock (_batchLock)
        {
            Reserve(expectedLength);
            _isBatching = true;
        }
    }

    /// <summary>Sends the collected bytes with one write.</summary>
    public async ValueTask SendBatchAsync()
    {
        byte[] batch;
        ValueTask sending;
        lock (_batchLock)
        {
            (batch, int length) = (_output, _outputEnd);
            (_output, _outputEnd, _isBatching) = ([], 0, false);
            sending = Network.WriteAsync(batch.AsMemory(0, length));
        }

        await sending.ConfigureAwait(false);
        BufferPool.Return(batch);
    }

    public override int Read(Span<byte> buffer)
    {
        int count = Network.Read(buffer);
        splitter?.CountRecords(buffer[..count]);
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_network is not null)
            return splitter is null || buffer.IsEmpty ? _network.ReadAsync(buffer, cancellationToken) : ReadAndCountAsync(buffer, cancellationToken);
        if (!_input.IsEmpty)
            return new(TakeInput(buffer.Span));

        _pendingRead = buffer;
        _source.Reset();
        return new(this, _source.Version);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (_network is not null)
            _network.Write(buffer);
        else
            AddOutput(buffer);
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_network is not null)
            return SendOrBatchAsync(buffer, cancellationToken);

        AddOutput(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Flush() => _network?.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => _network?.FlushAsync(cancellationToken) ?? Task.CompletedTask;

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    int IValueTaskSource<int>.GetResult(short token) => _source.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<int>.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource<int>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _network?.Dispose();
            lock (_batchLock)
                TakeOutput(OutputLength);
        }

        base.Dispose(disposing);
    }

    private async ValueTask<int> ReadAndCountAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        int count = await Network.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        splitter?.CountRecords(buffer.Span[..count]);
        return count;
    }

    private ValueTask SendOrBatchAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken)
    {
        lock (_batchLock)
        {
            if (!_isBatching)
                return Network.WriteAsync(buffer, cancellationToken);

            AddOutput(buffer.Span);
            return ValueTask.CompletedTask;
        }
    }

    private int TakeInput(Span<byte> target)
    {
        int count = Math.Min(target.Length, _input.Length);
        _input.Span[..count].CopyTo(target);

        // An empty slice would keep the caller's array alive for as long as the connection is idle.
        _input = count == _input.Length ? default : _input[count..];
        return count;
    }

    private void AddOutput(ReadOnlySpan<byte> bytes)
    {
        Reserve(bytes.Length);
        bytes.CopyTo(_output.AsSpan(_outputEnd));
        _outputEnd += bytes.Length;
    }

    private void MoveOutput(byte[] target)
    {
        Output.CopyTo(target);
        if (_output.Length > 0)
            BufferPool.Return(_output);
        (_output, _outputStart, _outputEnd) = (target, 0, _outputEnd - _outputStart);
    }
}
