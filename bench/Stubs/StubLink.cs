using System.Buffers.Binary;
using Coordination.Protocol;

namespace Coordination.Bench.Stubs;

/// <summary>One connection of the stub server.</summary>
internal abstract class StubLink
{
    private bool _hasSession;

    public FrameBuffer Output { get; } = new();

    public bool IsDirty { get; set; }

    public bool AwaitsLog { get; private set; }

    /// <summary>Answers the complete frames at the start of <paramref name="bytes"/>, and returns their total length.</summary>
    public int Take(ReadOnlySpan<byte> bytes, StubReplies replies, StubLog log, StubWatchers watchers)
    {
        int position = 0;
        while (bytes.Length - position >= sizeof(int))
        {
            int length = BinaryPrimitives.ReadInt32BigEndian(bytes[position..]);
            if (bytes.Length - position - sizeof(int) < length)
                break;
            ReadOnlySpan<byte> frame = bytes.Slice(position + sizeof(int), length);
            if (replies.Respond(frame, !_hasSession, Output))
            {
                log.Append(frame);
                AwaitsLog = true;
            }

            if (replies.LeftWatch)
                watchers.Add(this);
            else if (replies.Changed)
                watchers.NotifyAll(replies);

            _hasSession = true;
            position += sizeof(int) + length;
        }

        return position;
    }

    /// <summary>Appends a watch event to the output. Like the reply to a write, it is sent after the fsync.</summary>
    public void Notify(StubReplies replies)
    {
        replies.Notify(Output);
        AwaitsLog = true;
    }

    public void Flush()
    {
        if (Output.Length > 0)
            Transmit(Output.WrittenSpan);
        Output.Clear();
        AwaitsLog = false;
    }

    /// <summary>Passes bytes to the transport, which must not keep the span.</summary>
    protected abstract void Transmit(ReadOnlySpan<byte> bytes);
}
