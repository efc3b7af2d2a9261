using Coordination.Protocol;

namespace Coordination.Server.Consensus.Roles;

/// <summary>The entries that a learner receives during synchronization, and how many of them are committed and logged.</summary>
internal sealed class PendingEntries
{
    /// <summary>How many bytes of already taken entries can stay in the buffer before <see cref="Shrink"/> compacts it.</summary>
    public const int MaxTakenBytes = 32 << 10;

    private LogBatch _entries = new();
    private int _taken;
    private int _committed;

    /// <summary>Whether a committed entry has not been taken.</summary>
    public bool HasCommitted => _taken < _committed;

    /// <summary>The last entry, or the starting zxid if there is none.</summary>
    public Zxid Last { get; private set; }

    /// <summary>The last committed entry, or the starting zxid if there is none.</summary>
    public Zxid Committed { get; private set; }

    public int Bytes => _entries.Bytes.Length;

    /// <summary>
    /// Whether the entries follow a received snapshot. If so, the server may <see cref="Detach"/> the committed entries and apply them to
    /// that snapshot's tree, so that they do not accumulate in memory.
    /// </summary>
    public bool ExtendsSnapshot { get; set; }

    public void Begin(Zxid last) => Last = Committed = last;

    /// <summary>Adds an entry.</summary>
    /// <returns>False if it would leave a gap.</returns>
    public bool Add(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (!History.IsSuccessor(Last, zxid))
            return false;

        _entries.Add(zxid, entry);
        Last = zxid;
        return true;
    }

    /// <summary>Commits the oldest uncommitted entry.</summary>
    /// <returns>False if that entry has another zxid.</returns>
    public bool Commit(Zxid zxid)
    {
        if (_committed >= _entries.Entries.Count || _entries.Entries[_committed].Zxid != zxid)
            return false;

        _committed++;
        Committed = zxid;
        return true;
    }

    /// <summary>Takes the next entry. Its bytes are valid until the next <see cref="Add"/>.</summary>
    public bool TryTake(bool committedOnly, out Zxid zxid, out ReadOnlySpan<byte> entry)
    {
        if (_taken >= (committedOnly ? _committed : _entries.Entries.Count))
        {
            zxid = default;
            entry = default;
            return false;
        }

        zxid = _entries.Entries[_taken].Zxid;
        entry = _entries[_taken];
        _taken++;
        return true;
    }

    /// <summary>Skips the committed entries, which are already in the log.</summary>
    public void SkipCommitted() => _taken = _committed;

    /// <summary>
    /// Frees the entries that <see cref="TryTake"/> has returned. That requires copying the remaining entries, so to keep the total cost
    /// linear it happens only when they fill less than half of the buffer.
    /// </summary>
    public void Shrink()
    {
        if (_taken == _entries.Entries.Count)
        {
            _entries.Clear();
            _taken = _committed = 0;
        }
        else if (_entries.Entries[_taken].Offset > Math.Max(MaxTakenBytes, Bytes / 2))
        {
            RemoveFirst(_taken).Bytes.Dispose();
        }
    }

    /// <summary>Takes all committed entries as one batch.</summary>
    public LogBatch Detach()
    {
        InvariantException.Require(_taken == 0, "Pending entries cannot be taken all at once after some were taken singly.");
        return RemoveFirst(_committed);
    }

    /// <summary>Returns the first <paramref name="count"/> entries in the old buffer, and copies the rest to a new buffer.</summary>
    private LogBatch RemoveFirst(int count)
    {
        LogBatch first = _entries;
        _entries = new LogBatch();
        for (int i = count; i < first.Entries.Count; i++)
            _entries.Add(first.Entries[i].Zxid, first[i]);
        if (count < first.Entries.Count)
            first.Bytes.Truncate(first.Entries[count].Offset);
        first.Entries.RemoveRange(count, first.Entries.Count - count);
        _committed -= count;
        _taken = 0;
        return first;
    }
}
