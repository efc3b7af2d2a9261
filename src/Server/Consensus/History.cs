using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>
/// The newest log entries in memory, without gaps, and the zxids up to which the log is persisted, committed and delivered (handed over to
/// be applied to the tree). An entry is evicted only when it is both delivered and persisted.
/// </summary>
/// <remarks>An entry keeps its index while older ones are evicted. Returned spans are valid until the next append.</remarks>
internal sealed class History
{
    private readonly EntryRing _entries;

    // The index of the first undelivered entry.
    private long _next;

    // The index of the first entry that is not persisted.
    private long _firstUnpersisted;

    /// <summary>Creates the history of a recovered log.</summary>
    /// <param name="last">The last zxid in the log. The tree already contains it.</param>
    /// <param name="maxBytes">How many bytes of delivered entries to keep.</param>
    /// <param name="agreed">The last zxid known to be committed before the restart.</param>
    public History(Zxid last, int maxBytes, Zxid agreed = default)
    {
        Agreed = agreed;
        _entries = new EntryRing(maxBytes);
        Base = Last = Persisted = Committed = Delivered = last;
    }

    /// <summary>Loads the tail of the recovered log, so that learners can be synchronized from memory. Call it before any append.</summary>
    /// <param name="before">The zxid before the first entry.</param>
    /// <param name="batches">The entries, up to the end of the log.</param>
    public void Recover(Zxid before, IEnumerable<LogBatch> batches)
    {
        InvariantException.Require(_next == 0 && _entries.End == 0 && Base == Last,
            "The recovered log must be loaded before any other entry.");
        Zxid end = Base = before;
        foreach (LogBatch batch in batches)
        {
            for (int i = 0; i < batch.Entries.Count; i++)
            {
                Zxid zxid = batch.Entries[i].Zxid;
                InvariantException.Require(IsSuccessor(end, zxid), "The recovered log has a gap.");
                if (_entries.Append(zxid, batch[i], needed: _entries.End) is { } dropped)
                    Base = dropped;
                end = zxid;
            }
        }

        InvariantException.Require(end == Last, "The recovered log does not end at the expected zxid.");
        _next = _firstUnpersisted = _entries.End;
    }

    /// <summary>The zxid before the first entry in memory. Earlier entries are only in the files.</summary>
    public Zxid Base { get; private set; }

    /// <summary>The last appended entry, which may not be on disk yet.</summary>
    public Zxid Last { get; private set; }

    /// <summary>The last fsynced entry.</summary>
    public Zxid Persisted { get; private set; }

    /// <summary>
    /// The last entry that may be applied to the tree. After a restart it is the end of the log, because recovery applies the whole log, so
    /// it can be ahead of <see cref="Agreed"/>.
    /// </summary>
    public Zxid Committed { get; private set; }

    /// <summary>
    /// The last zxid that a quorum is known to have committed. It survives restarts. This member refuses a leader that lacks it.
    /// </summary>
    public Zxid Agreed { get; private set; }

    /// <summary>The last entry applied to the tree. It can be ahead of <see cref="Persisted"/>.</summary>
    public Zxid Delivered { get; private set; }

    /// <summary>The last delivered entry that can be read from the log files.</summary>
    public Zxid DeliveredAndPersisted => Min(Delivered, Persisted);

    /// <summary>The total size of the committed entries that are not persisted.</summary>
    public long BytesAheadOfDisk => Committed > Persisted ? _entries.BytesFrom(_firstUnpersisted) - BytesAfter(Committed) : 0;

    public long End => _entries.End;

    public long Bytes => _entries.Bytes;

    /// <summary>The total size of the PROPOSAL and COMMIT packets for all entries appended so far.</summary>
    public long AppendedPacketBytes { get; private set; }

    /// <summary>Whether a zxid can directly follow another: as the next counter of the epoch, or as the start of a later epoch.</summary>
    public static bool IsSuccessor(Zxid previous, Zxid next) => next == previous.Next || (next.Epoch > previous.Epoch && next.Counter <= 1);

    public void Append(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (!IsSuccessor(Last, zxid))
            throw new InvariantException($"Transaction {zxid} cannot follow {Last}.");
        if (_entries.Append(zxid, entry, needed: Math.Min(_next, _firstUnpersisted)) is { } dropped)
            Base = dropped;
        Last = zxid;
        AppendedPacketBytes += entry.Length + (2 * QuorumPacket.MinimumSize);
    }

    public void Persist(Zxid zxid)
    {
        InvariantException.Require(zxid <= Last, "The disk confirmed an entry that was never appended.");
        if (zxid > Persisted)
            (Persisted, _firstUnpersisted) = (zxid, _entries.FindAfter(zxid));
    }

    public void Commit(Zxid zxid)
    {
        InvariantException.Require(zxid >= Committed && zxid <= Last, "The commit position moved backward or past the end of the history.");
        Committed = zxid;

        // In Apache, a zxid with counter 0 only marks the start of an epoch. A later leader need not have it, so do not record it as
        // Agreed.
        if (zxid > Agreed && zxid.Counter > 0)
            Agreed = zxid;
    }

    /// <summary>Takes the next committed entry, persisted or not. Each entry is delivered once, in zxid order.</summary>
    public bool TryDeliver(out Zxid zxid, out ReadOnlySpan<byte> entry)
    {
        if (Delivered >= Committed)
        {
            zxid = default;
            entry = default;
            return false;
        }

        zxid = _entries.ZxidAt(_next);
        entry = _entries.At(_next);
        _next++;

        // Committed is always the zxid of an actual entry, so the next entry cannot skip past it.
        InvariantException.Require(zxid <= Committed, "A history mark must be at a committed entry.");
        Delivered = zxid;
        return true;
    }

    /// <summary>The index of the first entry after a zxid, or <see cref="End"/>. The zxid must not be below <see cref="Base"/>.</summary>
    public long FindAfter(Zxid zxid)
    {
        InvariantException.Require(zxid >= Base, "The entries after the requested zxid are no longer in memory.");
        return _entries.FindAfter(zxid);
    }

    /// <summary>The total size of the entries after a zxid, which must not be below <see cref="Base"/>.</summary>
    public long BytesAfter(Zxid zxid) => _entries.BytesFrom(FindAfter(zxid));

    public Zxid ZxidAt(long number) => _entries.ZxidAt(number);

    public ReadOnlySpan<byte> At(long number) => _entries.At(number);

    /// <summary>The last entry at or before a zxid, which must not be below <see cref="Base"/>.</summary>
    public Zxid Floor(Zxid zxid)
    {
        long number = FindAfter(zxid);
        return number == _entries.Begin ? Base : _entries.ZxidAt(number - 1);
    }

    /// <summary>Whether the history contains a zxid, which must not be below <see cref="Base"/>.</summary>
    public bool Contains(Zxid zxid) => Floor(zxid) == zxid;

    /// <summary>Records that the log was truncated. The caller has already removed the later transactions from the tree.</summary>
    public void Truncate(Zxid last)
    {
        InvariantException.Require(Persisted == Last, "The log cannot be truncated while writes are in flight.");
        if (last < Base)
        {
            Reset(last);
            return;
        }

        InvariantException.Require(Contains(last), "The log cannot be truncated at a zxid that it does not contain.");
        _entries.RemoveFrom(_entries.FindAfter(last));
        Last = Persisted = last;
        Committed = Min(Committed, last);
        Agreed = Min(Agreed, last);
        Delivered = Min(Delivered, last);
        _next = Math.Min(_next, _entries.End);
        _firstUnpersisted = _entries.End;
    }

    /// <summary>Records that a snapshot has replaced the log and the tree.</summary>
    public void Reset(Zxid last)
    {
        InvariantException.Require(Persisted == Last, "The log cannot be replaced while writes are in flight.");
        _entries.Clear();
        _next = _firstUnpersisted = _entries.End;
        Base = Last = Persisted = Committed = Delivered = last;
        Agreed = Min(Agreed, last);
    }

    private static Zxid Min(Zxid left, Zxid right) => left < right ? left : right;
}
