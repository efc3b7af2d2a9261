namespace Coordination.Server.Tree;

/// <summary>Locates a znode's name and data in <see cref="ContentBlocks"/>. It holds no references for the collector to trace.</summary>
/// <param name="Block">The block number, or 0 in an empty slot.</param>
/// <param name="Size">The combined size of the name and data in bytes.</param>
/// <param name="Name">The size of the name in bytes, or its bitwise complement if the data is null.</param>
internal readonly record struct ZnodeContent(int Block, int Offset, int Size, int Name)
{
    public int NameSize => Name < 0 ? ~Name : Name;

    public int DataSize => Size - NameSize;

    /// <summary>Whether the data is null, which differs from empty data.</summary>
    public bool HasNoData => Name < 0;
}
