using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>
/// A growable ring buffer of log entries in zxid order. When an append exceeds the size limit, the oldest entries are evicted unless the
/// caller still needs them.
/// </summary>
internal sealed class EntryRing(int maxBytes)
{
    private const int FirstBytes = 64 * 1024;
    private const int FirstEntries = 256;

    private Slot[] _slots = new Slot[FirstEntries];
    private byte[] _bytes = new byte[FirstBytes];

    // The offset after the last entry. An entry is always contiguous: one that does not fit at the end of the array starts at 0.
    private int _head;

    // Bytes appended since the ring last exceeded its limit.
    private long _bytesSinceBurst;

    public long Begin { get; private set; }

    /// <summary>The index after the last entry.</summary>
    public long End { get; private set; }

    public long Bytes { get; private set; }

    public Zxid ZxidAt(long number) => Of(number).Zxid;

    /// <summary>The bytes of an entry, valid until the ring changes.</summary>
    public ReadOnlySpan<byte> At(long number)
    {
        ref readonly Slot slot = ref Of(number);
        return _bytes.AsSpan(slot.Offset, slot.Length);
    }

    /// <summary>The total size of the entries from an index to the end.</summary>
    public long BytesFrom(long number) => number == End ? 0 : Of(End - 1).Position + Of(End - 1).Length - Of(number).Position;

    /// <summary>The index of the first entry with a greater zxid, or <see cref="End"/>.</summary>
    public long FindAfter(Zxid zxid)
    {
        if (End == Begin || Of(End - 1).Zxid <= zxid)
            return End;

        long low = Begin;
        long high = End - 1;
        while (low < high)
        {
            long middle = low + ((high - low) >> 1);
            if (Of(middle).Zxid <= zxid)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    /// <summary>Copies an entry to the end of the ring.</summary>
    /// <param name="zxid">A zxid greater than the last one.</param>
    /// <param name="needed">The index of the first entry that must not be evicted.</param>
    /// <returns>The last entry that was evicted, if any.</returns>
    public Zxid? Append(Zxid zxid, ReadOnlySpan<byte> entry, long needed)
    {
        InvariantException.Require(!entry.IsEmpty, "A log entry is empty; it must contain at least a header.");
        Zxid? dropped = null;
        while (Bytes + entry.Length > maxBytes && Begin < Math.Min(needed, End))
            dropped = DropFirst();

        if (_bytes.Length / 4 > maxBytes)
            ShrinkAfterBurst(entry.Length);
        if (End - Begin == _slots.Length)
            GrowSlots();
        int offset;
        while ((offset = FindPlace(entry.Length)) < 0)
        {
            // Only fragmentation keeps the entry from fitting, so evict old entries instead of growing the array past the limit.
            if (_bytes.Length >= maxBytes && Begin < Math.Min(needed, End))
                dropped = DropFirst();
            else
                GrowBytes(entry.Length);
        }

        entry.CopyTo(_bytes.AsSpan(offset));
        long position = End == Begin ? 0 : _slots[Index(End - 1)].Position + _slots[Index(End - 1)].Length;
        _slots[Index(End)] = new Slot(zxid, offset, entry.Length, position);
        _head = offset + entry.Length;
        Bytes += entry.Length;
        End++;
        return dropped;
    }

    public void RemoveFrom(long number)
    {
        while (End > number)
        {
            End--;
            ref readonly Slot slot = ref _slots[Index(End)];
            Bytes -= slot.Length;
            _head = slot.Offset;
        }
    }

    /// <summary>Removes all entries. Indexes are not reused.</summary>
    public void Clear()
    {
        Begin = End;
        Bytes = 0;
        _head = 0;
        if (_bytes.Length / 2 > Math.Max(maxBytes, FirstBytes))
            _bytes = new byte[FirstBytes];
    }

    private Zxid DropFirst()
    {
        ref readonly Slot slot = ref _slots[Index(Begin)];
        Bytes -= slot.Length;
        Begin++;
        return slot.Zxid;
    }

    private int Index(long number) => (int)(number & (_slots.Length - 1));

    private ref readonly Slot Of(long number)
    {
        InvariantException.Require(number >= Begin && number < End, "The requested log entry is not in memory.");
        return ref _slots[Index(number)];
    }

    /// <summary>Returns the offset of a contiguous free range of the given length, or -1.</summary>
    private int FindPlace(int length)
    {
        if (End == Begin)
            return length <= _bytes.Length ? 0 : -1;

        int tail = _slots[Index(Begin)].Offset;
        bool wraps = _head <= tail;
        if (_head + length <= (wraps ? tail : _bytes.Length))
            return _head;
        return !wraps && length <= tail ? 0 : -1;
    }

    private void GrowBytes(int space)
    {
        InvariantException.Require(Bytes + space <= Array.MaxLength, "The undelivered log entries exceed the maximum buffer size.");

        // Above the limit, grow by half instead of doubling, because the old and the new array must fit in memory together.
        long step = _bytes.Length < maxBytes ? _bytes.Length : _bytes.Length / 2;
        MoveTo(ByteArrays.Allocate((int)Math.Min(Array.MaxLength, Math.Max(_bytes.Length + step, Bytes + space))));
    }

    /// <summary>
    /// Shrinks the array after a burst of writes has grown it. To avoid a copy for every burst, it waits until as many bytes as the array
    /// holds have been appended without exceeding the size limit.
    /// </summary>
    private void ShrinkAfterBurst(int length)
    {
        _bytesSinceBurst = Bytes + length > maxBytes ? 0 : _bytesSinceBurst + length;
        if (_bytesSinceBurst < _bytes.Length || _bytes.Length <= FirstBytes)
            return;

        _bytesSinceBurst = 0;
        MoveTo(ByteArrays.Allocate(Math.Max(maxBytes, FirstBytes)));
    }

    private void MoveTo(byte[] target)
    {
        int offset = 0;
        for (long number = Begin; number < End; number++)
        {
            ref Slot slot = ref _slots[Index(number)];
            _bytes.AsSpan(slot.Offset, slot.Length).CopyTo(target.AsSpan(offset));
            slot = slot with { Offset = offset };
            offset += slot.Length;
        }

        _bytes = target;
        _head = offset;
    }

    private void GrowSlots()
    {
        var larger = new Slot[_slots.Length * 2];
        for (long number = Begin; number < End; number++)
            larger[(int)(number & (larger.Length - 1))] = _slots[Index(number)];
        _slots = larger;
    }

    /// <summary>
    /// The location of an entry. <c>Position</c> is the total length of earlier entries, so a subtraction gives a range's size.
    /// </summary>
    private readonly record struct Slot(Zxid Zxid, int Offset, int Length, long Position);
}
