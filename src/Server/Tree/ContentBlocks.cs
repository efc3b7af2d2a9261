using System.Buffers.Binary;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Slabs;

namespace Coordination.Server.Tree;

/// <summary>
/// Stores znode names and data back to back in large blocks, which znodes refer to by number. With one array per znode, garbage collection
/// pauses would grow with the rate of creates.
/// </summary>
/// <remarks>
/// Bytes in a block are never overwritten, because snapshots and requests reference them. When at most half of a block is live, its live
/// entries are copied to the block being filled, and the old block is released. Memory use therefore stays within about twice the live
/// bytes, and at most one byte is copied per byte freed. <para>When the tree is large relative to the heap limit, dense mode saves memory
/// by compacting blocks sooner. Memory use is then at most a third more than the live bytes. Dense mode also pins no new blocks, because
/// the garbage collector cannot move pinned ones.</para>
/// </remarks>
/// <param name="znodes">The znode records, which are updated when their entries move.</param>
/// <param name="denseFrom">The value of <see cref="HeldBytes"/> at which dense mode starts, or null for 1/16 of the heap limit.</param>
internal sealed class ContentBlocks(Slab<ZnodeRecord> znodes, long? denseFrom = null)
{
    /// <summary>
    /// The size of the header before each entry (a znode's name and data). It holds the znode's slot and the entry's size.
    /// </summary>
    public const int HeaderSize = 2 * sizeof(int);

    private const int SmallestBlock = 4 << 10;
    private const int LargestBlock = 64 << 10;

    // A full-size block is pinned if its first entry has at least this many bytes, because moving many megabytes makes the garbage
    // collector pause for 10-30 ms. Smaller entries fill blocks too slowly to cause such pauses, and pinning would only delay freeing them.
    private const int UnmovedEntry = 512;

    private static readonly long DefaultDenseFrom = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 16;

    private readonly long _denseFrom = denseFrom ?? DefaultDenseFrom;
    private Block[] _blocks = new Block[8];
    private int _end = 1;
    private int _free;
    private int _open;

    // Whether dense mode, which compacts blocks sooner, is on. It must not change during an Add or Replace, because the space that BlockFor
    // reserves for compaction depends on it.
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

    /// <summary>Copies in a new znode's name and data. <paramref name="hasData"/> is false for null data.</summary>
    public void Add(int slot, ReadOnlySpan<char> name, ReadOnlySpan<byte> data, bool hasData)
    {
        _isDense = HeldBytes >= _denseFrom;
        int nameSize = CompactText.SizeOf(name);
        int size = nameSize + data.Length;
        Span<byte> bytes = Append(BlockFor(size), slot, size, hasData ? nameSize : ~nameSize);
        Encoding.UTF8.GetBytes(name, bytes);
        data.CopyTo(bytes[nameSize..]);
    }

    /// <summary>Replaces a znode's data with a copy of the given bytes. <paramref name="hasData"/> is false for null data.</summary>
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

        // Size the new block to also hold the full block's live entries, because compaction may move them there.
        int before = full == 0 ? 0 : _blocks[full].Bytes.Length;
        int usual = Math.Clamp(before * 2, SmallestBlock, LargestBlock);
        _open = Open(usual >= length + CleanedUpTo(before) ? usual : LargestBlock, _isDense || length < UnmovedEntry);
        if (full != 0)
            CleanIfWorthwhile(full);
        return _open;
    }

    /// <summary>Returns the number of live bytes at or below which a block of this length is compacted.</summary>
    private int CleanedUpTo(int length) => _isDense ? length / 4 * 3 : length / 2;

    private int Open(int length, bool isMoved)
    {
        int number = _free;
        if (number != 0)
            _free = _blocks[number].Live;
        else if ((number = _end++) == _blocks.Length)
            Array.Resize(ref _blocks, number * 2);

        _blocks[number] = new Block { Bytes = ByteArrays.Allocate(length, pinned: !isMoved && length == LargestBlock) };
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

    private struct Block
    {
        public byte[] Bytes;

        public int Used;

        /// <summary>The number of live bytes. In an unused block, this field holds the number of the next unused block.</summary>
        public int Live;
    }
}
