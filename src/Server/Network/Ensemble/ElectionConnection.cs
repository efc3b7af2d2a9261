using System.Buffers;
using System.Threading.Channels;
using Coordination.Protocol;

namespace Coordination.Server.Network.Ensemble;

/// <summary>An election connection: a greeting from the connecting side, then length-prefixed notifications in both directions.</summary>
internal sealed class ElectionConnection(long number, PeerStream stream) : IDisposable
{
    private readonly Channel<bool> _signal = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private long _heardAt;

    /// <summary>Identifies the connection to <see cref="ElectionLinks"/>.</summary>
    public long Number => number;

    /// <summary>The peer's server id, or null until the connection is in use.</summary>
    public long? Server { get; set; }

    /// <summary>The timestamp of the peer's last notification or, before the first one, of the handshake.</summary>
    public long HeardAt { get => Volatile.Read(ref _heardAt); set => Volatile.Write(ref _heardAt, value); }

    public PeerStream Stream => stream;

    public static byte[] Encode(in ElectionNotification notification)
    {
        ArrayBufferWriter<byte> body = new();
        JuteWriter writer = new(body);
        notification.Write(ref writer);
        writer.Flush();
        ArrayBufferWriter<byte> message = new(body.WrittenCount + sizeof(int));
        writer = new JuteWriter(message);
        writer.WriteBuffer(body.WrittenSpan);
        writer.Flush();
        return message.WrittenSpan.ToArray();
    }

    /// <summary>Sends the greeting (this server's id and address) in one write, because Apache expects to receive it in one read.</summary>
    public ValueTask GreetAsync(in ElectionGreeting greeting, CancellationToken cancellationToken)
    {
        ArrayBufferWriter<byte> bytes = new();
        JuteWriter writer = new(bytes);
        greeting.Write(ref writer);
        writer.Flush();
        return stream.WriteAsync(bytes.WrittenMemory, cancellationToken);
    }

    /// <summary>Reads the connecting side's greeting.</summary>
    /// <exception cref="IOException">The connection closed first.</exception>
    /// <exception cref="JuteFormatException">The greeting is malformed.</exception>
    public async Task<ElectionGreeting> ReadGreetingAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (ElectionGreeting.TryRead(stream.Buffered, out ElectionGreeting greeting, out int length))
            {
                stream.Consume(length);
                return greeting;
            }

            if (!await stream.FillAsync(cancellationToken).ConfigureAwait(false))
                throw new IOException("The connection closed before the peer identified itself.");
        }
    }

    /// <summary>Reads the next notification, skipping malformed ones.</summary>
    /// <returns>Null when the connection has closed.</returns>
    /// <exception cref="JuteFormatException">A length is out of bounds.</exception>
    public async Task<ElectionNotification?> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            while (TryReadMessage(out ElectionNotification? notification))
            {
                if (notification is not null)
                    return notification;
            }

            if (!await stream.FillAsync(cancellationToken).ConfigureAwait(false))
                return null;
        }
    }

    /// <summary>Completes the current or the next <see cref="WaitForMessageAsync"/>.</summary>
    public void Signal() => _signal.Writer.TryWrite(true);

    public ValueTask<bool> WaitForMessageAsync(CancellationToken cancellationToken) => _signal.Reader.ReadAsync(cancellationToken);

    /// <summary>Closes the connection, which fails any pending read or write.</summary>
    public void Dispose()
    {
        _signal.Writer.TryComplete();
        stream.Dispose();
    }

    private bool TryReadMessage(out ElectionNotification? notification)
    {
        notification = null;
        if (!ElectionStream.TryRead(stream.Buffered, out ReadOnlySpan<byte> message, out int length))
            return false;

        stream.Consume(length);
        try
        {
            notification = ElectionNotification.Read(message);
        }
        catch (JuteFormatException)
        {
            // Skip the malformed notification, as Apache does (ZOOKEEPER-3769). Its length was valid, so the next one can be read.
        }

        return true;
    }
}
