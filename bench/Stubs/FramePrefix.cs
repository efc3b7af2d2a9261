using System.Buffers.Binary;

namespace Coordination.Bench.Stubs;

internal static class FramePrefix
{
    /// <summary>Returns the total length of the complete frames at the start of <paramref name="bytes"/>.</summary>
    public static int LengthIn(ReadOnlySpan<byte> bytes)
    {
        int position = 0;
        while (bytes.Length - position >= sizeof(int))
        {
            int next = position + sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(bytes[position..]);
            if (next > bytes.Length)
                break;
            position = next;
        }

        return position;
    }
}
