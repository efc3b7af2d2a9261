namespace Coordination.Server.Tree;

/// <summary>The immutable data of a znode, which can be null or empty.</summary>
/// <param name="bytes">An array that contains the data, or null for null data.</param>
/// <param name="start">The offset of the data in the array.</param>
/// <param name="length">The length of the data.</param>
internal readonly struct ZnodeData(byte[]? bytes, int start, int length)
{
    /// <summary>Whether the data is null, which clients can distinguish from empty data.</summary>
    public bool IsNull => bytes is null;

    public int Length => length;

    public ReadOnlySpan<byte> Span => bytes.AsSpan(start, length);

    public static implicit operator ZnodeData(byte[]? bytes) => new(bytes, 0, bytes?.Length ?? 0);

    /// <summary>Writes the data as a buffer.</summary>
    public void Write(ref Protocol.JuteWriter writer)
    {
        if (IsNull)
            writer.WriteBuffer(null);
        else
            writer.WriteBuffer(Span);
    }
}
