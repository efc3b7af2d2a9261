using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>A caller that holds one lock and waits for another. <c>Waiter</c> is its contender at the second lock.</summary>
internal sealed record LockWait(LockDescription Held, LockDescription Awaited, LockContender Waiter)
{
    public override string ToString() => Describe(Waiter, Held.Path, Awaited.Path);

    public static string Describe(LockContender caller, ZnodePath held, ZnodePath awaited)
    {
        string work = caller.Work is null ? "" : $" ({PrintableText.Of(caller.Work.ToString())})";
        string target = held == awaited ? "it again" : PrintableText.Of(awaited.Value);
        return $"{PrintableText.Of(caller.Identity)}{work} holds {PrintableText.Of(held.Value)} and waits for {target}";
    }
}

/// <summary>
/// Callers of which each waits for a lock that the next one holds. A waiter depends on every holder of its lock, even a reader on other
/// readers, because it can only be behind a writer that waits for them.
/// </summary>
/// <param name="Locks">The paths of the locks.</param>
/// <param name="Text">Names the locks and their holders.</param>
/// <param name="Waiters">The fencing tokens of the waiting contenders.</param>
internal sealed record LockCycle(IReadOnlyList<ZnodePath> Locks, string Text, IReadOnlyList<long> Waiters)
{
    public const string Remedy =
        "Take locks that you need together with one composite lock (CreateCompositeLock), and do not request a lock that you hold. "
        + "This is a false alarm if the holder does not await the waiting call, as with unawaited work or a handle that was passed on.";

    /// <summary>The wait after which a cycle is reported. Work that a holder does not await often waits for a few seconds.</summary>
    public static readonly TimeSpan LongWait = TimeSpan.FromSeconds(10);

    private const int MaxWaitsNamed = 10;

    /// <summary>When the last of the waiters queued.</summary>
    public DateTimeOffset Since { get; private init; }

    public string Message => $"Possible deadlock: {Text}. {Remedy}";

    public static LockCycle Of(IReadOnlyList<LockWait> waits)
    {
        string rest = waits.Count > MaxWaitsNamed ? Invariant($"; and {waits.Count - MaxWaitsNamed} more") : "";
        return new(
            [.. waits.Select(static wait => wait.Held.Path)],
            string.Join("; ", waits.Take(MaxWaitsNamed)) + rest,
            [.. waits.Select(static wait => wait.Waiter.FencingToken)])
        {
            Since = waits.Max(static wait => wait.Waiter.Since),
        };
    }

    /// <summary>Whether a waiter's caller is this holder. Both znodes then belong to one session.</summary>
    public static bool IsSameCaller(LockContender holder, LockContender waiter, HeldLock held) =>
        holder.IsHolder && holder.FencingToken == held.Token && holder.SessionId == waiter.SessionId;

    /// <summary>Finds the cycles whose waiters all queued long ago. Each lock is in at most one of them.</summary>
    /// <param name="age">How long ago, if not <see cref="LongWait"/>.</param>
    public static List<LockCycle> FindAll(IReadOnlyCollection<LockDescription> locks, DateTimeOffset now, TimeSpan? age = null)
    {
        Dictionary<LockDescription, Queue<LockWait>> unvisited = WaitsByHeldLock(locks, now - (age ?? LongWait));
        List<LockCycle> cycles = [];
        foreach (LockDescription start in locks.Where(unvisited.ContainsKey))
        {
            // A depth-first search. A lock leaves the dictionary when it is in a cycle, or leads to none.
            List<LockWait> trail = [];
            Dictionary<LockDescription, int> depths = new(ReferenceEqualityComparer.Instance) { [start] = 0 };
            while (unvisited.ContainsKey(start))
            {
                LockDescription current = trail.Count == 0 ? start : trail[^1].Awaited;
                if (!unvisited.TryGetValue(current, out Queue<LockWait>? waits) || !waits.TryDequeue(out LockWait? wait))
                {
                    unvisited.Remove(current);
                    depths.Remove(current);
                    if (trail.Count > 0)
                        trail.RemoveAt(trail.Count - 1);
                    continue;
                }

                trail.Add(wait);
                if (depths.TryAdd(wait.Awaited, trail.Count))
                    continue;

                List<LockWait> cycle = trail[depths[wait.Awaited]..];
                cycles.Add(Of(cycle));
                cycle.ForEach(link => unvisited.Remove(link.Held));
            }
        }

        return cycles;
    }

    private static Dictionary<LockDescription, Queue<LockWait>> WaitsByHeldLock(IReadOnlyCollection<LockDescription> locks, DateTimeOffset before)
    {
        ILookup<long, (LockDescription Lock, LockContender Holder)> holders = locks
            .SelectMany(static queue => queue.Holders, static (queue, holder) => (queue, holder))
            .ToLookup(static held => held.holder.FencingToken);
        IEnumerable<LockWait> waits =
            from awaited in locks
            from waiter in awaited.Waiters
            where waiter.Since < before
            from named in HeldLock.Parse(waiter.HeldLocks)
            from held in holders[named.Token]
            where IsSameCaller(held.Holder, waiter, named)
            select new LockWait(held.Lock, awaited, waiter);

        Dictionary<LockDescription, Queue<LockWait>> byHeld = new(ReferenceEqualityComparer.Instance);
        foreach (LockWait wait in waits)
        {
            byHeld.TryAdd(wait.Held, []);
            byHeld[wait.Held].Enqueue(wait);
        }

        return byHeld;
    }
}
