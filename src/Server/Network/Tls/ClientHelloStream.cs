using System.Buffers.Binary;
using System.Net.Sockets;

namespace Coordination.Server.Network;

/// <summary>
/// Reads a connection's first TLS record ahead of the handshake, and then replays it. A client that waits for its handshake therefore
/// costs only that record, and its disconnection is not hidden behind unread bytes.
/// </summary>
internal sealed class ClientHelloStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    /// <summary>The first byte of a TLS connection. No plaintext frame starts with it, because the frame would be too long.</summary>
    public const byte HandshakeRecord = 0x16;

    private const int HeaderLength = 5;

    /// <summary>Enough for a ClientHello with a post-quantum key. The rest of a longer record stays in the socket.</summary>
    private const int MaxReadAhead = 2048;

    private ReadOnlyMemory<byte> _unread;

    /// <summary>Whether the socket stays open when the stream is disposed.</summary>
    public bool KeepsSocket { get; set; }

    /// <returns>False if the client disconnected without sending anything, as a port check does.</returns>
    /// <exception cref="IOException">The client disconnected later, or does not use TLS.</exception>
    public async Task<bool> ReadAheadAsync(CancellationToken cancellationToken)
    {
        var record = new byte[HeaderLength];
        int count = await Socket.ReceiveAsync(record, SocketFlags.None, cancellationToken);
        if (count == 0)
            return false;
        if (record[0] != HandshakeRecord)
            throw new IOException("the client sent plain text to a port that requires TLS");

        await ReadExactlyAsync(record.AsMemory(count), cancellationToken);
        int length = BinaryPrimitives.ReadUInt16BigEndian(record.AsSpan(HeaderLength - sizeof(ushort)));
        Array.Resize(ref record, HeaderLength + Math.Min(length, MaxReadAhead));
        await ReadExactlyAsync(record.AsMemory(HeaderLength), cancellationToken);
        _unread = record;
        return true;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_unread.IsEmpty)
            return base.ReadAsync(buffer, cancellationToken);

        int count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = count < _unread.Length ? _unread[count..] : default;
        return new(count);
    }

    protected override void Dispose(bool disposing) => base.Dispose(disposing && !KeepsSocket);
}
