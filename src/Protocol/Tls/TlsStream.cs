using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Runtime.CompilerServices;

namespace Coordination.Protocol;

/// <summary>
/// An <see cref="SslStream"/> that can leave its network stream after the handshake. After <see cref="Detach"/>, it encrypts and decrypts
/// in memory on the calling thread, and the caller moves the bytes. It then never blocks, and does not need the thread pool.
/// </summary>
/// <remarks>A detached stream is not thread-safe. After any exception, it can only be disposed.</remarks>
/// <param name="network">The stream for the handshake. This object owns it.</param>
/// <param name="splitter">Decides where records end, on a server's connection to a client.</param>
[SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "Each result is taken once, after it has completed.")]
[SuppressMessage("Usage", "VSTHRD002:Avoid problematic synchronous waits", Justification = "Only completed operations are read.")]
internal sealed class TlsStream(Stream network, RecordSplitter? splitter = null)
    : SslStream(new CipherStream(network, splitter), leaveInnerStreamOpen: false)
{
    /// <summary>The most plain text to encrypt at once. OpenSSL keeps a buffer for the largest write until the connection closes.</summary>
    private const int MaxRecord = 16 << 10;

    private const int SmallRecord = 2 << 10;

    /// <summary>Bounds the ciphertext that waits for a peer that is not reading.</summary>
    private const int MaxChunk = 48 << 10;

    /// <summary>An estimate of what encryption adds to a chunk.</summary>
    private const int ChunkOverhead = 128;

    private ValueTaskAwaiter<int> _arrival;
    private bool _awaitsArrival;
    private int _chunk;

    /// <summary>Whether ciphertext is waiting to be sent. Decrypting can produce some too.</summary>
    public bool HasOutput => !Cipher.Output.IsEmpty;

    /// <summary>Whether to spend processor time on large messages to save about 30 KiB of native memory.</summary>
    public bool SendsSmallRecords { get; set; }

    private CipherStream Cipher => (CipherStream)InnerStream;

    /// <summary>Disposes the network stream. No read or write may be pending.</summary>
    public void Detach() => Cipher.Detach();

    /// <summary>Provides received bytes. They must stay unchanged until <see cref="CanDecrypt"/> returns false.</summary>
    public void Feed(ReadOnlyMemory<byte> ciphertext) => Cipher.Feed(ciphertext);

    /// <summary>Whether <see cref="Decrypt"/> has a result. If not, the stream keeps at most an incomplete record.</summary>
    public bool CanDecrypt()
    {
        // A zero-byte read waits for a complete record, and needs no buffer while the connection is idle.
        if (!_awaitsArrival)
            _arrival = ReadAsync(Memory<byte>.Empty).GetAwaiter();
        _awaitsArrival = true;
        return !Cipher.NeedsInput;
    }

    /// <summary>Takes plain text. Call it once each time that <see cref="CanDecrypt"/> returns true.</summary>
    /// <returns>The number of bytes, or 0 if the peer has ended the TLS session.</returns>
    /// <exception cref="IOException">The input is not valid TLS.</exception>
    public int Decrypt(Memory<byte> target)
    {
        _awaitsArrival = false;
        ResultOf(_arrival);
        return ResultOf(ReadAsync(target).GetAwaiter());
    }

    /// <summary>Returns the ciphertext to send next, for a chunk at the start of <paramref name="plainText"/>.</summary>
    /// <param name="plainText">The bytes that <see cref="MarkSent"/> has not reported yet.</param>
    /// <exception cref="IOException">The TLS session has failed.</exception>
    public ReadOnlySpan<byte> Encrypt(ReadOnlyMemory<byte> plainText)
    {
        if (HasOutput)
            return Cipher.Output;

        int length = plainText.Length;
        Cipher.Reserve(EstimateChunk(length));
        while (TryTakeRecord(ref plainText, out ReadOnlyMemory<byte> record))
            Complete(WriteAsync(record).GetAwaiter());
        _chunk = length - plainText.Length;
        return Cipher.Output;
    }

    /// <summary>Sends on a stream that is not detached, with one write to the network for each chunk.</summary>
    public async ValueTask SendAsync(ReadOnlyMemory<byte> plainText)
    {
        while (!plainText.IsEmpty)
        {
            Cipher.BeginBatch(EstimateChunk(plainText.Length));
            while (TryTakeRecord(ref plainText, out ReadOnlyMemory<byte> record))
                await WriteAsync(record).ConfigureAwait(false);
            await Cipher.SendBatchAsync().ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="RecordSplitter.CountFrame"/>
    public void CountFrame() => Cipher.Splitter?.CountFrame();

    /// <summary>Records that <paramref name="count"/> bytes of the result of <see cref="Encrypt"/> were sent.</summary>
    /// <returns>The length of the chunk's plain text if all its ciphertext is now sent, and otherwise 0.</returns>
    public int MarkSent(int count)
    {
        Cipher.TakeOutput(count);
        int sent = HasOutput ? 0 : _chunk;
        _chunk -= sent;
        return sent;
    }

    /// <summary>Ends the TLS session, and returns the close_notify alert to send.</summary>
    public ReadOnlySpan<byte> EncryptClose()
    {
        Complete(new ValueTask(ShutdownAsync()).GetAwaiter());
        return Cipher.Output;
    }

    private static int EstimateChunk(int plainLength) => Math.Min(plainLength, MaxChunk) + ChunkOverhead;

    /// <returns>False if the chunk is full or no plain text remains.</returns>
    private bool TryTakeRecord(ref ReadOnlyMemory<byte> plainText, out ReadOnlyMemory<byte> record)
    {
        record = default;
        if (plainText.IsEmpty || Cipher.OutputLength >= MaxChunk)
            return false;

        int space = Math.Min(SendsSmallRecords ? SmallRecord : MaxRecord, MaxChunk + ChunkOverhead - Cipher.OutputLength);
        record = plainText[..Math.Min(plainText.Length, space)];
        if (Cipher.Splitter is { } frames)
            record = record[..frames.TakeRecord(record.Span)];
        plainText = plainText[record.Length..];
        return true;
    }

    private static int ResultOf(ValueTaskAwaiter<int> read) => read.IsCompleted ? read.GetResult() : throw Renegotiating();

    private static void Complete(ValueTaskAwaiter write)
    {
        if (!write.IsCompleted)
            throw Renegotiating();
        write.GetResult();
    }

    // Only a second handshake makes an operation in memory wait. It would wait for input that the calling thread itself must provide.
    private static IOException Renegotiating() => new("The peer started a TLS renegotiation while data was in flight.");
}
