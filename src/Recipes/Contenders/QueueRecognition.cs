using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Inspection;

/// <summary>Groups contenders into locks and elections, and determines which of them are holders.</summary>
internal sealed class QueueRecognition
{
    public const string KazooEntryLockSuffix = "-__lock__";

    private static readonly ContenderFamily[] LockFamilies =
        [ContenderFamily.Mutex, ContenderFamily.ReaderWriter, ContenderFamily.UnprefixedReaderWriter, ContenderFamily.Kazoo];

    private readonly Dictionary<(ZnodePath Parent, ContenderFamily Family), List<Entry>> _groups = [];
    private readonly HashSet<ZnodePath> _kazooEntryLocks = [];

    private QueueRecognition(IEnumerable<Znode> znodes)
    {
        foreach (Znode znode in znodes)
        {
            if (IsKazooEntryLock(znode.Path))
                _kazooEntryLocks.Add(znode.Path);
            if (ContenderShape.Of(znode.Path, znode.Stat) is not { } shape)
                continue;

            if (!_groups.TryGetValue((znode.Path.Parent, shape.Family), out List<Entry>? group))
                _groups[(znode.Path.Parent, shape.Family)] = group = [];
            group.Add(new(znode, shape));
        }
    }

    /// <summary>
    /// Returns the path of a kazoo semaphore's entry lock, the mutex that a client takes before it may create a lease. Kazoo never deletes
    /// that znode.
    /// </summary>
    public static ZnodePath KazooEntryLockOf(ZnodePath semaphore) => new(semaphore.Value + KazooEntryLockSuffix);

    public static bool IsRelevant(ZnodePath path, in ZnodeStat stat) => IsKazooEntryLock(path) || ContenderShape.Of(path, stat) is not null;

    public static List<LockDescription> Describe(IEnumerable<Znode> znodes)
    {
        var recognition = new QueueRecognition(znodes);

        // Process semaphores first and locks last. A semaphore includes its entry lock, and an election includes the selectors and kazoo's
        // participants on its path, so those groups must not be reported as separate locks.
        (ZnodePath Parent, ContenderFamily Family)[] keys = [.. recognition._groups.Keys.OrderBy(static key => key.Family switch
        {
            ContenderFamily.Lease or ContenderFamily.KazooLease => 0,
            ContenderFamily.Latch => 1,
            _ => 2,
        })];
        return
        [
            .. keys.Select(key => recognition.Take(key.Parent, key.Family)).OfType<LockDescription>()
                .OrderBy(static queue => queue.Path).ThenBy(static queue => queue.Kind),
        ];
    }

    private static bool IsKazooEntryLock(ZnodePath path) => path.Value.EndsWith(KazooEntryLockSuffix, StringComparison.Ordinal);

    private static List<Entry> InOrder(List<Entry> entries) =>
    [
        .. entries.OrderBy(entry => ContenderName.Distance(entry.Shape.Sequence, entries[0].Shape.Sequence))
            .ThenBy(static entry => entry.Znode.Stat.Czxid),
    ];

    private static ContenderView View(Entry entry, LockMode mode, bool holds) =>
        new(entry.Znode.Path, Encoding.UTF8.GetString(entry.Znode.Data.Span), entry.Znode.Stat, mode, holds);

    /// <summary>
    /// Describes a lock or an election from its znodes. A writer that downgrades to a read lock creates the read znode with the sequence
    /// number of its write znode, so all znodes with the lowest sequence number count as holders.
    /// </summary>
    private static LockDescription Queue(ZnodePath path, RecipeKind kind, ContenderNaming naming, List<Entry> entries)
    {
        List<Entry> ordered = InOrder(entries);
        int first = ordered[0].Shape.Sequence;
        int leadingReaders = ordered.TakeWhile(static entry => entry.Shape.Mode == LockMode.Shared).Count();
        return new(path, kind, naming, LockContender.Describe(
            ordered.Select((entry, index) => View(entry, entry.Shape.Mode, index < leadingReaders || entry.Shape.Sequence == first))));
    }

    /// <summary>Describes a path's contenders of all namings as one lock, because this SDK waits for each of them.</summary>
    private static LockDescription Lock(ZnodePath path, List<Entry> entries)
    {
        int kazoo = entries.Count(static entry => entry.Shape.Family == ContenderFamily.Kazoo);
        ContenderNaming naming = kazoo == entries.Count ? ContenderNaming.Kazoo
            : kazoo > 0 ? ContenderNaming.CuratorHonouringKazoo
            : entries.TrueForAll(static entry => entry.Shape.IsUnprefixed) ? ContenderNaming.Medallion
            : ContenderNaming.Curator;
        bool isMutex = entries.TrueForAll(
            static entry => entry.Shape is { Family: ContenderFamily.Mutex or ContenderFamily.Kazoo, Mode: LockMode.Exclusive });
        return Queue(path, isMutex ? RecipeKind.Mutex : RecipeKind.ReaderWriterLock, naming, entries);
    }

    /// <summary>Describes a semaphore. Its limit is not stored on the server, so the holders must be inferred.</summary>
    /// <remarks>
    /// In Curator's layout, a client takes the semaphore's entry lock (a mutex), creates its lease znode, and keeps the entry lock until
    /// the lease is granted. The newest lease is therefore still waiting if the session that holds the entry lock created it after joining
    /// that lock's queue.
    /// </remarks>
    private static LockDescription Semaphore(ZnodePath path, ContenderNaming naming, List<Entry> leases, List<Entry> entryLock)
    {
        (leases, entryLock) = (InOrder(leases), InOrder(entryLock));
        ZnodeStat newest = leases[^1].Znode.Stat;
        bool isWaiting = naming == ContenderNaming.Curator && entryLock is [{ Znode.Stat: var next }, ..]
            && next.EphemeralOwner == newest.EphemeralOwner && next.Czxid < newest.Czxid;
        int holders = leases.Count - (isWaiting ? 1 : 0);
        return new(path, RecipeKind.Semaphore, naming, LockContender.Describe(
            leases.Concat(entryLock.Skip(isWaiting ? 1 : 0)).Select((entry, index) => View(entry, LockMode.Shared, index < holders))));
    }

    private List<Entry> Remove(ZnodePath parent, ContenderFamily family) =>
        _groups.Remove((parent, family), out List<Entry>? group) ? group : [];

    private LockDescription? Take(ZnodePath parent, ContenderFamily family)
    {
        List<Entry> entries = Remove(parent, family);
        if (entries.Count == 0)
            return null;

        return family switch
        {
            ContenderFamily.Lease =>
                Semaphore(parent.Parent, ContenderNaming.Curator, entries, Remove(parent.Parent / "locks", ContenderFamily.Mutex)),

            // A kazoo semaphore always has a sibling znode <path>-__lock__. Without that sibling, these znodes are not leases but the
            // members of a double barrier or a group.
            ContenderFamily.KazooLease => _kazooEntryLocks.Contains(KazooEntryLockOf(parent))
                ? Semaphore(parent, ContenderNaming.Kazoo, entries, Remove(KazooEntryLockOf(parent), ContenderFamily.Kazoo))
                : null,
            ContenderFamily.Latch => Queue(
                parent, RecipeKind.Election, ContenderNaming.Curator,
                [.. entries, .. Remove(parent, ContenderFamily.Mutex), .. Remove(parent, ContenderFamily.Kazoo)]),
            _ => Lock(parent, [.. entries, .. LockFamilies.SelectMany(other => Remove(parent, other))]),
        };
    }

    private sealed record Entry(Znode Znode, ContenderShape Shape);
}
