namespace Coordination.Recipes;

/// <summary>One kind of contender in a queue.</summary>
/// <param name="BaseName">The text before the sequence number, for example <c>lock-</c>.</param>
/// <param name="Mode">Whether ownership is shared or exclusive.</param>
/// <param name="BlockedBy">The base names of the kinds that block this kind when they are earlier in the queue.</param>
internal sealed record ContenderKind(string BaseName, LockMode Mode, params string[] BlockedBy)
{
    /// <summary>Whether contenders of this kind wait for each other. Readers do not.</summary>
    public bool BlocksItself { get; } = BlockedBy.Contains(BaseName, StringComparer.Ordinal);
}

/// <summary>The rules of a queue: which znodes are contenders, and how many can be holders at once.</summary>
/// <param name="Kinds">The kinds of contenders. All others under the same parent are foreign and ignored.</param>
/// <param name="Places">The maximum number of concurrent holders, not counting readers: 1 except for a semaphore.</param>
/// <param name="HasUnprefixedNames">Whether names have no UUID. See <see cref="UnprefixedContenders"/>.</param>
internal sealed record QueueRules(IReadOnlyList<ContenderKind> Kinds, int Places = 1, bool HasUnprefixedNames = false)
{
    /// <summary>Curator's <c>LeaderLatch</c>.</summary>
    public static readonly QueueRules Latch = new([new("latch-", LockMode.Exclusive, "latch-")]) { Namings = KnownNaming.OfElection };

    // Create each set of rules once. LocalQueues uses ContenderKind in its keys, and separately created kinds do not compare equal.
    private static readonly QueueRules[] Mutexes =
        [.. Enum.GetValues<ContenderNaming>().Select(static naming => NewMutex(naming) with { Namings = KnownNaming.OfMutex })];

    private static readonly QueueRules[] ReaderWriters =
        [.. Enum.GetValues<ContenderNaming>().Select(static naming => NewReaderWriter(naming) with { Namings = KnownNaming.OfReaderWriter })];

    private static readonly ContenderKind Lease = new("lease-", LockMode.Shared, "lease-");

    /// <summary>Curator's <c>LeaderSelector</c>.</summary>
    public static QueueRules Selector { get; } = Mutex() with { Namings = KnownNaming.OfElection };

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
        !HasUnprefixedNames && Kinds.Any(other => other.Mode == LockMode.Shared && kind.BlockedBy.Contains(other.BaseName, StringComparer.Ordinal));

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
        ContenderNaming.Kazoo => new([new("__lock__", LockMode.Exclusive, "__lock__")]),
        ContenderNaming.CuratorHonouringKazoo => new([
            new("lock-", LockMode.Exclusive, "lock-", "__lock__", "__rlock__"),
            new("__lock__", LockMode.Exclusive, "lock-", "__lock__", "__rlock__"),
            new("__rlock__", LockMode.Shared, "lock-", "__lock__"),
        ]),
        ContenderNaming.Medallion => NewMutex(ContenderNaming.Curator) with { HasUnprefixedNames = true },
        _ => new([new("lock-", LockMode.Exclusive, "lock-")]),
    };

    private static QueueRules NewReaderWriter(ContenderNaming naming) => naming switch
    {
        ContenderNaming.Kazoo => new([
            new("__rlock__", LockMode.Shared, "__lock__"),
            new("__lock__", LockMode.Exclusive, "__lock__", "__rlock__"),
        ]),
        ContenderNaming.CuratorHonouringKazoo => new([
            new("__READ__", LockMode.Shared, "__WRIT__", "__lock__"),
            new("__WRIT__", LockMode.Exclusive, "__READ__", "__WRIT__", "__lock__", "__rlock__"),
            new("__rlock__", LockMode.Shared, "__WRIT__", "__lock__"),
            new("__lock__", LockMode.Exclusive, "__READ__", "__WRIT__", "__lock__", "__rlock__"),
        ]),
        ContenderNaming.Medallion => new(
            [
                new("read-", LockMode.Shared, "write-"),
                new("write-", LockMode.Exclusive, "read-", "write-"),
            ],
            HasUnprefixedNames: true),
        _ => new([
            new("__READ__", LockMode.Shared, "__WRIT__"),
            new("__WRIT__", LockMode.Exclusive, "__READ__", "__WRIT__"),
        ]),
    };
}
