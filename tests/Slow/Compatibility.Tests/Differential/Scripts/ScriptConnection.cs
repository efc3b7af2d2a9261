using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Coordination.Compatibility.Tests.Differential.Scripts;

/// <summary>A connection with synchronous I/O, because a script waits for many quick responses, one at a time.</summary>
internal sealed class ScriptConnection : IDisposable
{
    private const int ResponseTimeout = 20_000;
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp)
    {
        NoDelay = true,
        ReceiveTimeout = ResponseTimeout,
        SendTimeout = ResponseTimeout,
    };

    private byte[] _bytes = new byte[16 << 10];
    private int _from;
    private int _to;

    public ScriptConnection(EndPoint server) => _socket.Connect(server);

    /// <summary>Sends bytes. If the connection is closed, only the next read reports the failure.</summary>
    public void Send(byte[] bytes)
    {
        try
        {
            _socket.Send(bytes);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionReset or SocketError.Shutdown)
        {
        }
    }

    /// <summary>Reads the next frame without its length prefix, or returns null at the end of the connection.</summary>
    /// <exception cref="TimeoutException">No data arrived in time.</exception>
    public byte[]? ReadFrame()
    {
        if (!Fill(sizeof(int)))
            return null;

        int length = BinaryPrimitives.ReadInt32BigEndian(_bytes.AsSpan(_from));
        if (!Fill(sizeof(int) + length))
            return null;

        byte[] frame = _bytes.AsSpan(_from + sizeof(int), length).ToArray();
        _from += sizeof(int) + length;
        return frame;
    }

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    private bool Fill(int count)
    {
        while (_to - _from < count)
        {
            if (_from > 0)
            {
                _bytes.AsSpan(_from, _to - _from).CopyTo(_bytes);
                _to -= _from;
                _from = 0;
            }

            if (_bytes.Length < count)
                Array.Resize(ref _bytes, Math.Max(count, 2 * _bytes.Length));
            int read = Receive();
            if (read == 0)
                return false;
            _to += read;
        }

        return true;
    }

    private int Receive()
    {
        try
        {
            return _socket.Receive(_bytes.AsSpan(_to));
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.TimedOut or SocketError.WouldBlock or SocketError.TryAgain)
        {
            throw new TimeoutException("The server sent no data before the timeout.", e);
        }
        catch (SocketException)
        {
            return 0;
        }
    }
}
