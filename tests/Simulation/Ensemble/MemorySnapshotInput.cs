using System.Buffers.Binary;
using System.Text;
using Coordination.Server.Tree;

namespace Coordination.Simulation.Ensemble;

/// <summary>Reads a fully received snapshot from memory.</summary>
internal sealed class MemorySnapshotInput(byte[] body) : ISnapshotInput
{
    private int _position;

    public int ReadInt32() => BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int)));

    public long ReadInt64() => BinaryPrimitives.ReadInt64BigEndian(Take(sizeof(long)));

    public string? ReadString()
    {
        int length = ReadInt32();
        return length < 0 ? null : Encoding.UTF8.GetString(Take(length));
    }

    public byte[]? ReadBuffer()
    {
        int length = ReadInt32();
        return length < 0 ? null : Take(length).ToArray();
    }

    private ReadOnlySpan<byte> Take(int length)
    {
        _position += length;
        return body.AsSpan(_position - length, length);
    }
}
