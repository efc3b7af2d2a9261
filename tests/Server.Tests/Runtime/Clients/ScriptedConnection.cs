using System.Net;
using Coordination.Protocol;
using Coordination.Server.Network;

namespace Coordination.Server.Tests.Runtime.Clients;

/// <summary>A connection without a socket. The test controls what arrives and how much the peer reads.</summary>
internal sealed class ScriptedConnection(int number, Action<ScriptedConnection> readable, Action<ScriptedConnection> writable, byte host = 1)
    : ClientConnection(new IPEndPoint(new IPAddress([127, 0, 0, host]), 40_000 + number))
{
    private long _unsent;
    private bool _isWaiting;

    /// <summary>How many more bytes the peer accepts without blocking.</summary>
    public long Window { get; set; } = long.MaxValue / 2;

    /// <summary>If set, records the bytes sent to the peer.</summary>
    public MemoryStream? Transcript { get; set; }

    public bool IsCut { get; private set; }

    public bool IsClosed { get; private set; }

    /// <summary>The number of received bytes that the server has not consumed.</summary>
    public int Unconsumed => Received.Length;

    public override int Unsent => (int)_unsent;

    public void Arrive(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            Span<byte> space = GetReceiveSpace();
            int count = Math.Min(space.Length, bytes.Length);
            bytes[..count].CopyTo(space);
            MarkReceived(count);
            bytes = bytes[count..];
        }

        Arrivals++;
        if (!_isWaiting)
            return;

        _isWaiting = false;
        readable(this);
    }

    /// <summary>Simulates the peer reading this many bytes.</summary>
    public void Take(long bytes)
    {
        Window += bytes;
        if (IsClosed)
            return;

        long count = Math.Min(Window, _unsent);
        Window -= count;
        _unsent -= count;
        SentBytes += count;
        if (!IsSending || _unsent > 0)
            return;

        IsSending = false;
        writable(this);
    }

    public override bool Read()
    {
        if (Unconsumed > 0 && !_isWaiting)
        {
            // No new bytes have arrived since the last read.
            _isWaiting = true;
            return false;
        }

        _isWaiting = Unconsumed == 0;
        return !_isWaiting;
    }

    public override void EndRead() => _isWaiting = false;

    public override void Send(FrameBuffer output)
    {
        Assert.False(IsSending, "The server sent while the socket was full.");
        long count = Math.Min(Window, output.Length);
        Transcript?.Write(output.WrittenSpan);
        Window -= count;
        SentBytes += count;
        _unsent = output.Length - count;
        IsSending = _unsent > 0;
        output.Clear();
    }

    public override void Close() => IsClosed = true;

    public override void Abort() => IsClosed = IsCut = true;
}
