namespace Coordination.Recipes;

/// <summary>
/// A cached list of the znodes that can block one kind of waiter, in queue order, minus those found deleted since. The list stays usable
/// because new znodes always queue after existing waiters. The exception is the reader's znode that a writer creates when it downgrades.
/// The lock of <see cref="LocalQueue"/> guards this object.
/// </summary>
internal sealed class SharedListing
{
    // Reading one znode costs about as much as listing this many children.
    private const int NamesPerRead = 8;

    private readonly Blocker[] _blockers;
    private readonly int _listed;

    private SharedListing(Blocker[] blockers, int listed, long stamp) => (_blockers, _listed, Stamp) = (blockers, listed, stamp);

    /// <summary>
    /// The logical time of the listing's request. The listing contains every waiter whose <see cref="LocalWaiter.JoinedAt"/> is lower.
    /// </summary>
    public long Stamp { get; }

    /// <summary>Creates a listing, or returns null if a sequence number has overflowed, which makes the numbers unsortable.</summary>
    /// <param name="downgradeBlocks">Whether a writer that downgrades to a reader still blocks this kind of waiter.</param>
    public static SharedListing? TryCreate(QueueSnapshot queue, ContenderKind kind, bool downgradeBlocks, long stamp)
    {
        // A writer lists a long queue for every grant, so this sorts only numbers: the sequence number, followed by the entry's index.
        List<long> order = new(queue.Entries.Count);
        for (int i = 0; i < queue.Entries.Count; i++)
        {
            QueueEntry entry = queue.Entries[i];
            if (entry.Sequence < 0)
                return null;
            if (kind.BlockedBy.AsSpan().Contains(entry.Kind.BaseName))
                order.Add(((long)entry.Sequence << 32) + i);
        }

        order.Sort();
        var blockers = new Blocker[order.Count];
        for (int i = 0; i < blockers.Length; i++)
        {
            QueueEntry entry = queue.Entries[(int)(order[i] & int.MaxValue)];
            blockers[i] = new(entry.Name, entry.Sequence) { Remaining = i, MayDowngrade = downgradeBlocks && entry.Kind.MayDowngrade };
        }

        return new(blockers, queue.ChildCount, stamp);
    }

    /// <summary>Returns the name of a blocker. Names never change, so the caller does not need to hold the queue's lock.</summary>
    public string NameAt(int index) => _blockers[index].Name;

    public string? NearestBefore(int sequence) => RemainingFrom(CountBefore(sequence) - 1) is >= 0 and var index ? NameAt(index) : null;

    /// <summary>Returns the blockers ahead of a sequence number, nearest first, or null if a new listing is cheaper than reading them.</summary>
    public List<int>? Ahead(int sequence)
    {
        List<int> ahead = [];
        for (int index = RemainingFrom(CountBefore(sequence) - 1); index >= 0; index = RemainingFrom(index - 1))
        {
            ahead.Add(index);
            if ((ahead.Count + 1) * NamesPerRead > _listed)
                return null;
        }

        return ahead;
    }

    /// <summary>Removes a deleted blocker. Returns false, and keeps it, if it is a writer that may have downgraded to a reader.</summary>
    public bool TryRemove(int index)
    {
        if (_blockers[index].MayDowngrade)
            return false;

        _blockers[index].Remaining = index - 1;
        return true;
    }

    /// <summary>Records that a contender of this client is leaving without a downgrade.</summary>
    public void NeverDowngrades(Contender contender)
    {
        int index = CountBefore(contender.Sequence);
        if (index < _blockers.Length && _blockers[index].MayDowngrade && _blockers[index].Name == contender.Path.Name)
            _blockers[index].MayDowngrade = false;
    }

    private int CountBefore(int sequence)
    {
        (int low, int high) = (0, _blockers.Length);
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            (low, high) = _blockers[middle].Sequence < sequence ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>Returns the index of the last remaining blocker at or before an index, or -1. It uses path compression.</summary>
    private int RemainingFrom(int index)
    {
        int found = index;
        while (found >= 0 && _blockers[found].Remaining != found)
            found = _blockers[found].Remaining;
        while (index > found)
        {
            int next = _blockers[index].Remaining;
            _blockers[index].Remaining = found;
            index = next;
        }

        return found;
    }

    private record struct Blocker(string Name, int Sequence)
    {
        /// <summary>The entry's own index or, after its removal, an earlier index at which to continue the search.</summary>
        public int Remaining { get; set; }

        public bool MayDowngrade { get; set; }
    }
}
