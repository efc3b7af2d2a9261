namespace Coordination.Server.Tree;

/// <summary>
/// Supplies jute values to the snapshot loader in file order. The storage implementation keeps a running checksum, and checks every length
/// against a limit before it allocates.
/// </summary>
internal interface ISnapshotInput
{
    int ReadInt32();

    long ReadInt64();

    /// <summary>Reads a string; null for the length -1.</summary>
    string? ReadString();

    /// <summary>Reads a buffer; null for the length -1.</summary>
    byte[]? ReadBuffer();

    /// <summary>Reads a buffer or a UTF-8 string without allocating. The span is valid until the next read.</summary>
    /// <param name="isNull">Whether the length is -1.</param>
    ReadOnlySpan<byte> ReadSpan(out bool isNull)
    {
        byte[]? bytes = ReadBuffer();
        isNull = bytes is null;
        return bytes;
    }

    /// <summary>The approximate total size in bytes, or 0 if unknown. It is used only to reserve capacity.</summary>
    long SizeHint => 0;
}
