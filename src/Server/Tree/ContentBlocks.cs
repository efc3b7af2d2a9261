using System.Buffers.Binary;
using System.Text;
using Coordination.Server.Slabs;

namespace Coordination.Server.Tree;

/// <summary>
/// Stores znode names and data back to back in large blocks. With one array per znode, garbage collection pauses would grow with the rate
/// of creates. The collector moves a block as one object, and znodes refer to it by number.
/// </summary>
/// <remarks>
/// Bytes in a block are never overwritten, because snapshots and requests reference them. When at most half of a block is live, its live
/// entries are copied to the open block and the whole block is released. Memory use therefore stays within about twice the live bytes, and
/// freeing a byte copies at most one byte.
/// <para>
/// A tree that is large for its heap uses dense mode, which saves memory instead of time. It holds at most a third more than its live
/// bytes, and pins no new blocks, because the collector cannot close the gaps between pinned ones.
/// </para>
/// </remarks>
/// <param name="znodes">The records that refer to the contents. Moving an entry updates its record.</param>
/// <param name="denseFrom">The held bytes at which dense mode starts, or null for a sixteenth of the heap limit.</param>
internal sealed class ContentBlocks(Slab<ZnodeRecord> znodes, long? denseFrom = null)
{
    /// <summary>The size of an entry's header, which holds its slot and its size.</summary>
    public const int HeaderSize = 2 * sizeof(int);

    private const int SmallestBlock = 4 << 10;
    private const int LargestBlock = 64 << 10;

    // A full-size block is pinned if the entry that opens it has at least this size, because the garbage collector pauses the process for
    // 10-30 ms when it moves many megabytes. Smaller entries fill blocks too slowly to cause such pauses, and pinning would only delay the
    // reclaiming of their memory.
    private const int UnmovedEntry = 512;

    private static readonly long DefaultDenseFrom = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 16;

    private readonly long _denseFrom = denseFrom ?? DefaultDenseFrom;
    private Block[] _blocks = new Block[8];
    private int _end = 1;
    private int _free;
    private int _open;

    // Whether dense mode is on. It must not change during an operation, because the space that BlockFor reserves for compaction depends on
    // it.
    private bool _isDense;

    /// <summary>The total size of all blocks.</summary>
    public long HeldBytes { get; private set; }

    /// <summary>The size of all live entries, including their headers.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>The last element of the path; empty for the root.</summary>
    public ReadOnlySpan<byte> NameOf(in ZnodeContent content) =>
        _blocks[content.Block].Bytes.AsSpan(content.Offset + HeaderSize, content.NameSize);

    public ZnodeData DataOf(in ZnodeContent content) => content.HasNoData
        ? default
        : new ZnodeData(_blocks[content.Block].Bytes, content.Offset + HeaderSize + content.NameSize, content.DataSize);

    /// <summary>Stores the name and data of a slot that has no content yet.</summary>
    /// <param name="name">The last element of the path.</param>
    /// <param name="data">The data; copied.</param>
    /// <param name="hasData">False for null data, which differs from empty data.</param>
    public void Add(int slot, ReadOnlySpan<char> name, ReadOnlySpan<byte> data, bool hasData)
    {
        _isDense = HeldBytes >= _denseFrom;
        int nameSize = CompactText.SizeOf(name);
        int size = nameSize + data.Length;
        Span<byte> bytes = Append(BlockFor(size), slot, size, hasData ? nameSize : ~nameSize);
        Encoding.UTF8.GetBytes(name, bytes);
        data.CopyTo(bytes[nameSize..]);
    }

    /// <summary>Replaces the data in the content of a slot.</summary>
    /// <param name="data">The data; copied.</param>
    /// <param name="hasData">False for null data, which differs from empty data.</param>
    public void Replace(int slot, ReadOnlySpan<byte> data, bool hasData)
    {
        _isDense = HeldBytes >= _denseFrom;

        // Find space before reading the old content, because making space can move it.
        int nameSize = znodes[slot].Content.NameSize;
        int size = nameSize + data.Length;
        int block = BlockFor(size);
        ZnodeContent old = znodes[slot].Content;
        Span<byte> bytes = Append(block, slot, size, hasData ? nameSize : ~nameSize);
        NameOf(old).CopyTo(bytes);
        data.CopyTo(bytes[nameSize..]);
        Release(old);
    }

    /// <summary>Releases an entry. No slot may still refer to it.</summary>
    public void Release(in ZnodeContent content)
    {
        int size = HeaderSize + content.Size;
        _blocks[content.Block].Live -= size;
        LiveBytes -= size;
        CleanIfWorthwhile(content.Block);
    }

    /// <summary>Returns a block with enough free space for an entry of this size.</summary>
    private int BlockFor(int size)
    {
        int length = HeaderSize + size;
        if (length > (_isDense ? LargestBlock / 8 : LargestBlock / 2))
            return Open(length, isMoved: true);

        int full = _open;
        if (full != 0 && length <= _blocks[full].Bytes.Length - _blocks[full].Used)
            return full;

        // The new block must also fit the live entries that compacting the full block may move into it.
        int before = full == 0 ? 0 : _blocks[full].Bytes.Length;
        int usual = Math.Clamp(before * 2, SmallestBlock, LargestBlock);
        _open = Open(usual >= length + CleanedUpTo(before) ? usual : LargestBlock, _isDense || length < UnmovedEntry);
        if (full != 0)
            CleanIfWorthwhile(full);
        return _open;
    }

    /// <summary>The largest number of live bytes at which a block of this length is compacted.</summary>
    private int CleanedUpTo(int length) => _isDense ? length / 4 * 3 : length / 2;

    private int Open(int length, bool isMoved)
    {
        int number = _free;
        if (number != 0)
            _free = _blocks[number].Live;
        else if ((number = _end++) == _blocks.Length)
            Array.Resize(ref _blocks, number * 2);

        _blocks[number] = new Block { Bytes = GC.AllocateUninitializedArray<byte>(length, pinned: !isMoved && length == LargestBlock) };
        HeldBytes += length;
        return number;
    }

    /// <summary>Appends an entry to a block that has space for it, and returns the span for its name and data.</summary>
    private Span<byte> Append(int number, int slot, int size, int name)
    {
        ref Block block = ref _blocks[number];
        Span<byte> entry = block.Bytes.AsSpan(block.Used, HeaderSize + size);
        BinaryPrimitives.WriteInt32LittleEndian(entry, slot);
        BinaryPrimitives.WriteInt32LittleEndian(entry[sizeof(int)..], size);
        znodes[slot].Content = new ZnodeContent(number, block.Used, size, name);
        block.Used += entry.Length;
        block.Live += entry.Length;
        LiveBytes += entry.Length;
        return entry[HeaderSize..];
    }

    private void CleanIfWorthwhile(int number)
    {
        Block block = _blocks[number];
        if (number == _open || block.Live > CleanedUpTo(block.Bytes.Length))
            return;

        for (int offset = 0, left = block.Live; left > 0;)
        {
            ReadOnlySpan<byte> entry = block.Bytes.AsSpan(offset);
            int slot = BinaryPrimitives.ReadInt32LittleEndian(entry);
            int size = BinaryPrimitives.ReadInt32LittleEndian(entry[sizeof(int)..]);
            if (slot < znodes.End && znodes[slot].Content is var content && content.Block == number && content.Offset == offset)
            {
                left -= HeaderSize + size;
                entry.Slice(HeaderSize, size).CopyTo(Append(BlockFor(size), slot, size, content.Name));
            }

            offset += HeaderSize + size;
        }

        LiveBytes -= block.Live;
        HeldBytes -= block.Bytes.Length;
        _blocks[number] = new Block { Live = _free };
        _free = number;
    }

    /// <summary>A buffer of consecutive entries.</summary>
    private struct Block
    {
        public byte[] Bytes;

        public int Used;

        /// <summary>The live bytes. For an unused block number, the next number in the free list.</summary>
        public int Live;
    }
}
