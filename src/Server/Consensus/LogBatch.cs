using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>Serialized log entries in zxid order. Each has a header, a record and a digest, but not the framing of the log file.</summary>
internal sealed class LogBatch
{
    /// <summary>The most buffer memory that <see cref="Clear"/> keeps. Larger batches are rare.</summary>
    private const int KeptBytes = 4 << 20;

    private const int KeptEntries = KeptBytes / 64;

    public FrameBuffer Bytes { get; } = new(4096);

    public List<LogEntrySpan> Entries { get; } = [];

    /// <summary>The bytes of an entry, valid until the batch changes.</summary>
    public ReadOnlySpan<byte> this[int index] => Bytes.WrittenSpan.Slice(Entries[index].Offset, Entries[index].Length);

    public void Add(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        int offset = Bytes.Length;
        entry.CopyTo(Bytes.GetSpan(entry.Length));
        Bytes.Advance(entry.Length);
        Entries.Add(new LogEntrySpan(zxid, offset, entry.Length));
    }

    public void Prepend(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        Add(zxid, entry);
        Entries.Insert(0, Entries[^1]);
        Entries.RemoveAt(Entries.Count - 1);
    }

    /// <summary>Removes the entries, and keeps enough memory for a typical batch.</summary>
    public void Clear()
    {
        Bytes.Shrink(KeptBytes);
        Entries.Clear();
        if (Entries.Capacity > KeptEntries)
            Entries.TrimExcess();
    }
}

internal readonly record struct LogEntrySpan(Zxid Zxid, int Offset, int Length);
