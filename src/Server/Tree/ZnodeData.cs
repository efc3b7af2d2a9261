namespace Coordination.Server.Tree;

/// <summary>The immutable data of a znode, as a range of an array. A null array represents null data.</summary>
internal readonly struct ZnodeData(byte[]? bytes, int start, int length)
{
    /// <summary>Whether the data is null, which clients can distinguish from empty data.</summary>
    public bool IsNull => bytes is null;

    public int Length => length;

    public ReadOnlySpan<byte> Span => bytes.AsSpan(start, length);

    public static implicit operator ZnodeData(byte[]? bytes) => new(bytes, 0, bytes?.Length ?? 0);

    public void Write(ref Protocol.JuteWriter writer)
    {
        if (IsNull)
            writer.WriteBuffer(null);
        else
            writer.WriteBuffer(Span);
    }
}
