namespace Coordination.Server.Slabs;

/// <summary>
/// Stores structs in numbered slots. Entries refer to each other by four-byte slot numbers, so the garbage collector traces a few large
/// arrays (chunks) instead of millions of objects. Only the first chunk is ever resized, so a small slab uses little memory and adding to a
/// large one copies no entries. Slot 0 is never allocated and means "none". A reference to an entry is valid until the next add.
/// </summary>
internal sealed class Slab<T>
    where T : struct, ISlabEntry
{
    private const int ChunkBits = 12;
    private const int ChunkSize = 1 << ChunkBits;
    private const int FirstSize = 64;

    private T[][] _chunks = [];
    private int _end = 1;
    private int _free;

    public int Count { get; private set; }

    /// <summary>The exclusive upper bound of the slot numbers. It can decrease, so an enumeration must reread it at each step.</summary>
    public int End => _end;

    public ref T this[int slot] => ref _chunks[slot >> ChunkBits][slot & (ChunkSize - 1)];

    /// <summary>Allocates a slot with a zeroed entry.</summary>
    public int Add()
    {
        Count++;
        if (_free != 0)
        {
            int reused = _free;
            _free = this[reused].NextFree;
            this[reused] = default;
            return reused;
        }

        int chunk = _end >> ChunkBits;
        if (chunk == _chunks.Length || _chunks[chunk] is null)
            AddChunk(chunk);
        else if ((_end & (ChunkSize - 1)) == _chunks[chunk].Length)
            Array.Resize(ref _chunks[chunk], _end * 4);
        return _end++;
    }

    /// <summary>Frees a slot. The slab releases its memory when it becomes empty.</summary>
    public void Remove(int slot)
    {
        if (--Count == 0)
        {
            _chunks = [];
            _end = 1;
            _free = 0;
            return;
        }

        this[slot] = default;
        this[slot].NextFree = _free;
        _free = slot;
    }

    private void AddChunk(int chunk)
    {
        if (chunk == _chunks.Length)
            Array.Resize(ref _chunks, Math.Max(4, chunk * 2));
        _chunks[chunk] = new T[chunk == 0 ? FirstSize : ChunkSize];
    }
}
