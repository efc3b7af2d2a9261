namespace Coordination.Recipes;

/// <summary>One kind of contender in a queue.</summary>
/// <param name="BaseName">The text before the sequence number, for example <c>lock-</c>.</param>
/// <param name="Mode">Whether ownership is shared or exclusive.</param>
/// <param name="BlockedBy">The base names of the kinds that block this kind when they are earlier in the queue.</param>
internal sealed record ContenderKind(string BaseName, LockMode Mode, params string[] BlockedBy)
{
    /// <summary>Whether contenders of this kind wait for each other. Readers do not.</summary>
    public bool BlocksItself { get; } = BlockedBy.Contains(BaseName, StringComparer.Ordinal);

    /// <summary>Whether a holder of this kind can be a writer that creates a reader's znode with its own sequence number.</summary>
    public bool MayDowngrade => BaseName is "__WRIT__" or "__lock__";
}

/// <summary>The rules of a queue: which znodes are contenders, and how many can be holders at once.</summary>
/// <param name="Kinds">The kinds of contenders in the chosen naming.</param>
/// <param name="Places">The maximum number of concurrent holders, not counting readers: 1 except for a semaphore.</param>
/// <param name="HasUnprefixedNames">Whether names have no UUID. See <see cref="UnprefixedContenders"/>.</param>
internal sealed record QueueRules(IReadOnlyList<ContenderKind> Kinds, int Places = 1, bool HasUnprefixedNames = false)
{
    private static readonly (string BaseName, LockMode Mode)[] OfLocks =
    [
        ("lock-", LockMode.Exclusive),
        ("__READ__", LockMode.Shared),
        ("__WRIT__", LockMode.Exclusive),
        ("__rlock__", LockMode.Shared),
        ("__lock__", LockMode.Exclusive),
        ("read-", LockMode.Shared),
        ("write-", LockMode.Exclusive),
        (ContenderName.WriteLockBase, LockMode.Exclusive),
    ];

    private static readonly (string BaseName, LockMode Mode)[] OfElections =
        [("latch-", LockMode.Exclusive), ("lock-", LockMode.Exclusive), ("__lock__", LockMode.Exclusive)];

    // Create each set of rules once. LocalQueues uses ContenderKind in its keys, and separately created kinds do not compare equal.
    private static readonly QueueRules[] Mutexes = [.. Enum.GetValues<ContenderNaming>().Select(NewMutex)];
    private static readonly QueueRules[] ReaderWriters = [.. Enum.GetValues<ContenderNaming>().Select(NewReaderWriter)];
    private static readonly ContenderKind Lease = new("lease-", LockMode.Shared, "lease-");

    /// <summary>Curator's <c>LeaderLatch</c>.</summary>
    public static QueueRules Latch { get; } = New(OfElections, KnownNaming.OfElection, ["latch-"]);

    /// <summary>Curator's <c>LeaderSelector</c>.</summary>
    public static QueueRules Selector { get; } = New(OfElections, KnownNaming.OfElection, ["lock-"]);

    /// <summary>The contenders of other namings and other kinds of lock. They block as ours do, but may not wait in return.</summary>
    private ContenderKind[] OtherKinds { get; init; } = [];

    /// <summary>The names that the same recipe has in all known libraries.</summary>
    private KnownNaming[] Namings { get; init; } = [];

    /// <summary>
    /// Returns the rules of Curator's <c>InterProcessMutex</c> and semaphore entry lock, or their equivalent in
    /// another naming. New contenders use the first entry of <c>Kinds</c>.
    /// </summary>
    public static QueueRules Mutex(ContenderNaming naming = ContenderNaming.Curator) => Mutexes[IndexOf(naming)];

    /// <summary>
    /// Returns the rules of Curator's <c>InterProcessReadWriteLock</c>, or their equivalent in another naming. Readers use the first entry
    /// of <c>Kinds</c>, and writers use the second.
    /// </summary>
    public static QueueRules ReaderWriter(ContenderNaming naming = ContenderNaming.Curator) => ReaderWriters[IndexOf(naming)];

    /// <summary>The leases of Curator's <c>InterProcessSemaphoreV2</c>.</summary>
    public static QueueRules Leases(int places) => new([Lease], places);

    /// <summary>Whether a waiter of this kind stays blocked when the writer ahead of it downgrades to a reader.</summary>
    public bool DowngradeBlocks(ContenderKind kind) =>
        Kinds.Concat(OtherKinds).Any(other => other.Mode == LockMode.Shared && kind.BlockedBy.Contains(other.BaseName, StringComparer.Ordinal));

    public bool Includes(ContenderKind kind) => Kinds.Concat(OtherKinds).Any(known => known.BaseName == kind.BaseName);

    /// <summary>Parses the name of a child. The entry is null if the child is not named like a contender.</summary>
    /// <param name="isForeign">Whether the child may be worth a report, because it is neither of this naming nor another lock of this SDK.</param>
    public QueueEntry? Read(string name, out bool isForeign)
    {
        isForeign = false;
        for (int i = 0; i < Kinds.Count; i++)
        {
            if (ContenderName.TryGetSequence(name, Kinds[i].BaseName, out int sequence))
                return new(name, sequence, Kinds[i]);
        }

        // A path can have thousands of nested locks, and few of their names end in a sequence number.
        isForeign = true;
        if (name is not [.., '-' or '_', _, _, _, _, _, _, _, _, _, >= '0' and <= '9'])
            return null;

        foreach (ContenderKind kind in OtherKinds)
        {
            if (ContenderName.TryGetSequence(name, kind.BaseName, out int sequence) && ContenderName.HasKnownPrefix(name, kind.BaseName))
            {
                isForeign = ContenderName.MayBeCurator(name) || AdviceFor(name) is not null;
                return new(name, sequence, kind);
            }
        }

        return null;
    }

    /// <summary>Whether a child is named like a contender of the same recipe in another naming.</summary>
    public bool IsIncompatible(string name) => Read(name, out bool isForeign) is not null && isForeign && AdviceFor(name) is not null;

    /// <summary>Returns what to do about a foreign child that is named like a contender of the same recipe, or null for any other.</summary>
    public string? AdviceFor(string foreignChild)
    {
        foreach (KnownNaming naming in Namings)
        {
            if (naming.Matches(foreignChild))
                return naming.Advice;
        }

        return null;
    }

    private static int IndexOf(ContenderNaming naming) => (int)((uint)naming < Mutexes.Length ? naming : ContenderNaming.Curator);

    private static QueueRules NewMutex(ContenderNaming naming) => naming switch
    {
        ContenderNaming.Kazoo => New(OfLocks, KnownNaming.OfMutex, ["__lock__"]),
        ContenderNaming.CuratorHonouringKazoo => New(OfLocks, KnownNaming.OfMutex, ["lock-", "__lock__", "__rlock__"]),
        ContenderNaming.Medallion => NewMutex(ContenderNaming.Curator) with { HasUnprefixedNames = true },
        _ => New(OfLocks, KnownNaming.OfMutex, ["lock-"]),
    };

    private static QueueRules NewReaderWriter(ContenderNaming naming) => naming switch
    {
        ContenderNaming.Kazoo => New(OfLocks, KnownNaming.OfReaderWriter, ["__rlock__", "__lock__"]),
        ContenderNaming.CuratorHonouringKazoo => New(OfLocks, KnownNaming.OfReaderWriter, ["__READ__", "__WRIT__", "__rlock__", "__lock__"]),
        ContenderNaming.Medallion => New(OfLocks, KnownNaming.OfReaderWriter, ["read-", "write-"]) with { HasUnprefixedNames = true },
        _ => New(OfLocks, KnownNaming.OfReaderWriter, ["__READ__", "__WRIT__"]),
    };

    /// <summary>Creates rules in which any two of the known kinds block each other, unless both are shared.</summary>
    private static QueueRules New((string BaseName, LockMode Mode)[] known, KnownNaming[] namings, string[] own)
    {
        IEnumerable<string> others = known.Select(static kind => kind.BaseName).Except(own);
        return new([.. own.Select(KindOf)]) { OtherKinds = [.. others.Select(KindOf)], Namings = namings };

        ContenderKind KindOf(string baseName)
        {
            LockMode mode = Array.Find(known, kind => kind.BaseName == baseName).Mode;
            return new(baseName, mode, [.. from kind in known where mode == LockMode.Exclusive || kind.Mode == LockMode.Exclusive select kind.BaseName]);
        }
    }
}
