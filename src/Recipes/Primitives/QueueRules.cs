namespace Coordination.Recipes;

/// <summary>One kind of contender in a queue.</summary>
/// <param name="BaseName">What stands before its number, for example <c>lock-</c>.</param>
/// <param name="Mode">Whether others may hold beside it.</param>
/// <param name="BlockedBy">The base names of those who keep it waiting when they stand ahead of it.</param>
internal sealed record ContenderKind(string BaseName, LockMode Mode, params string[] BlockedBy)
{
    /// <summary>Whether contenders of this kind wait for each other. Readers do not.</summary>
    public bool BlocksItself { get; } = BlockedBy.Contains(BaseName, StringComparer.Ordinal);
}

/// <summary>The rules of a queue: which znodes are contenders, and how many can hold at once.</summary>
/// <param name="Kinds">The kinds of contenders. All others under the same parent are foreign and ignored.</param>
/// <param name="Places">How many holders there may be that block each other.</param>
/// <param name="BareNames">Whether names are a number and nothing more: see <see cref="BareContenders"/>.</param>
internal sealed record QueueRules(IReadOnlyList<ContenderKind> Kinds, int Places = 1, bool BareNames = false)
{
    /// <summary>Curator's <c>LeaderLatch</c>.</summary>
    public static readonly QueueRules Latch = new([new("latch-", LockMode.Exclusive, "latch-")]);

    // The rules are shared, because the callers of one client find each other by path and kind.
    private static readonly QueueRules[] Mutexes = [.. Enum.GetValues<ContenderNaming>().Select(NewMutex)];
    private static readonly QueueRules[] ReaderWriters = [.. Enum.GetValues<ContenderNaming>().Select(NewReaderWriter)];
    private static readonly ContenderKind Lease = new("lease-", LockMode.Shared, "lease-");

    /// <summary>
    /// Curator's <c>InterProcessMutex</c> and <c>LeaderSelector</c>, the door of its semaphore, and the same for other names.
    /// </summary>
    /// <param name="naming">Whose names.</param>
    /// <returns>The rules; the first kind is the one to enter as.</returns>
    public static QueueRules Mutex(ContenderNaming naming = ContenderNaming.Curator) => Mutexes[IndexOf(naming)];

    /// <summary>Curator's <c>InterProcessReadWriteLock</c>, and the same for other names.</summary>
    /// <param name="naming">Whose names.</param>
    /// <returns>The rules; readers enter as the first kind, writers as the second.</returns>
    public static QueueRules ReaderWriter(ContenderNaming naming = ContenderNaming.Curator) => ReaderWriters[IndexOf(naming)];

    /// <summary>The leases of Curator's <c>InterProcessSemaphoreV2</c>.</summary>
    /// <param name="places">How many there are.</param>
    /// <returns>The rules.</returns>
    public static QueueRules Leases(int places) => new([Lease], places);

    /// <summary>Whether a writer that blocks a kind can turn into a reader that still blocks it.</summary>
    /// <param name="kind">The kind that waits.</param>
    /// <returns>Whether it can.</returns>
    public bool DowngradeBlocks(ContenderKind kind) =>
        !BareNames && Kinds.Any(other => other.Mode == LockMode.Shared && kind.BlockedBy.Contains(other.BaseName, StringComparer.Ordinal));

    private static int IndexOf(ContenderNaming naming) => (int)((uint)naming < Mutexes.Length ? naming : ContenderNaming.Curator);

    private static QueueRules NewMutex(ContenderNaming naming) => naming switch
    {
        ContenderNaming.Kazoo => new([new("__lock__", LockMode.Exclusive, "__lock__")]),
        ContenderNaming.CuratorHonouringKazoo => new([
            new("lock-", LockMode.Exclusive, "lock-", "__lock__", "__rlock__"),
            new("__lock__", LockMode.Exclusive, "lock-", "__lock__", "__rlock__"),
            new("__rlock__", LockMode.Shared, "lock-", "__lock__"),
        ]),
        ContenderNaming.Medallion => NewMutex(ContenderNaming.Curator) with { BareNames = true },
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
            BareNames: true),
        _ => new([
            new("__READ__", LockMode.Shared, "__WRIT__"),
            new("__WRIT__", LockMode.Exclusive, "__READ__", "__WRIT__"),
        ]),
    };
}
