using System.Runtime.InteropServices;

namespace Coordination.Protocol;

/// <summary>
/// Gives each frame that a server sends to a client its own TLS record. kazoo polls its socket between frames, so it does not see a
/// second frame that TLS has already decrypted.
/// </summary>
/// <remarks>
/// Shared records are faster. A client gets them once it has sent more frames than records, which proves that it shares records itself.
/// Every release of the SDK does that under load. kazoo and the C client, which call TLS once or twice for each frame, never do.
/// </remarks>
internal sealed class RecordSplitter
{
    private Scanner _receivedRecords = new(headerLength: 5, lengthMask: ushort.MaxValue);
    private Scanner _sentFrames = new(headerLength: sizeof(int), lengthMask: int.MaxValue);
    private long _receivedFrames;
    private bool _sharesRecords;

    /// <summary>Takes all received bytes before they are decrypted, from the start of the handshake.</summary>
    public void CountRecords(ReadOnlySpan<byte> ciphertext)
    {
        while (!_sharesRecords && !ciphertext.IsEmpty)
            ciphertext = ciphertext[_receivedRecords.Advance(ciphertext)..];
    }

    /// <summary>Counts a received frame.</summary>
    public void CountFrame() => _sharesRecords |= ++_receivedFrames > _receivedRecords.Count;

    /// <summary>Returns how many of the bytes belong in the next record. The next call must start after them.</summary>
    public int TakeRecord(ReadOnlySpan<byte> plainText)
    {
        bool answersFourLetterCommand = _receivedFrames == 0;
        return _sharesRecords || answersFourLetterCommand ? plainText.Length : _sentFrames.Advance(plainText);
    }

    /// <summary>Finds the ends of items in a byte stream. An item's header ends with the big-endian length of its body.</summary>
    [StructLayout(LayoutKind.Auto)]
    private struct Scanner(int headerLength, int lengthMask)
    {
        private int _headerBytes;
        private int _remaining;

        /// <summary>The number of complete items.</summary>
        public long Count { get; private set; }

        /// <returns>The number of bytes that belong to the current item.</returns>
        public int Advance(ReadOnlySpan<byte> bytes)
        {
            int header = 0;
            for (; _headerBytes < headerLength && header < bytes.Length; _headerBytes++)
                _remaining = ((_remaining << 8) | bytes[header++]) & lengthMask;

            int body = Math.Min(_remaining, bytes.Length - header);
            _remaining -= body;
            if (_headerBytes == headerLength && _remaining == 0)
            {
                _headerBytes = 0;
                Count++;
            }

            return header + body;
        }
    }
}
