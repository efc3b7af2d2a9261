using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Recipes;

/// <summary>
/// One search for a cycle through a waiter. A waiter's data names the locks that its caller holds, but a holder's does not name what it
/// waits for. So the search goes backward: from the caller's locks to their waiters, to the locks that those hold, and so on.
/// </summary>
internal sealed class DeadlockSearch(ICoordinationClient client, Contender waiter)
{
    public const int MaxReads = 256;

    private const int NamesPerRead = 100;

    private readonly Dictionary<ZnodePath, List<LockDescription>> _queues = [];
    private readonly HashSet<LockDescription> _visited = new(ReferenceEqualityComparer.Instance);
    private readonly PriorityQueue<Step, int> _steps = new();
    private int _stepsAdded;

    /// <summary>The reads that were sent. A long listing counts as several.</summary>
    public int Reads { get; private set; }

    public async Task<LockCycle?> RunAsync(Hold[] holds, CancellationToken cancellationToken)
    {
        LockContender caller = waiter.Describe();
        foreach (Hold hold in holds)
            Add(new(hold.AsHeldLock, caller, Awaited: null, Previous: null));

        while (_steps.TryDequeue(out Step? step, out _))
        {
            List<LockDescription> locks = await ReadAsync(step.Held.Path, cancellationToken);
            LockDescription? held = locks.Find(queue => queue.Holders.Any(holder => LockCycle.IsSameCaller(holder, step.Waiter, step.Held)));
            if (held is null || !_visited.Add(held))
                continue;
            if (held.Waiters.Any(other => other.FencingToken == waiter.Czxid))
                return Close(step, held);

            foreach (LockContender other in held.Waiters)
            {
                foreach (HeldLock named in HeldLock.Parse(other.HeldLocks))
                    Add(new(named, other, held, step));
            }
        }

        return null;
    }

    /// <summary>Lists the waits from the caller's own to that of the last step's successor.</summary>
    private static LockCycle Close(Step last, LockDescription awaited)
    {
        List<LockWait> waits = [];
        LockDescription held = awaited;
        Step step = last;
        for (; step is { Awaited: { } next, Previous: { } previous }; (step, held) = (previous, next))
            waits.Add(new(held, next, step.Waiter));
        return LockCycle.Of([new(held, awaited, step.Waiter), .. waits]);
    }

    /// <summary>Nearer locks come first, but a step to the awaited lock precedes all others, because it closes the cycle.</summary>
    private void Add(Step step) => _steps.Enqueue(step, step.Held.Path == waiter.Path.Parent ? 0 : ++_stepsAdded);

    private async Task<List<LockDescription>> ReadAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        if (_queues.TryGetValue(path, out List<LockDescription>? known))
            return known;
        if (Reads >= MaxReads)
            return [];

        try
        {
            Reads++;
            IReadOnlyList<string> names = await client.NamesAsync(path, cancellationToken);
            Reads += names.Count / NamesPerRead;
            ZnodePath[] chosen = Choose(path, names);
            Reads += chosen.Length;
            Znode?[] znodes = await Task.WhenAll(chosen.Select(child => client.TryGetAsync(child, cancellationToken).AsTask()));
            return _queues[path] = QueueRecognition.Describe(znodes.OfType<Znode>());
        }
        catch (CoordinationException e) when (!RetryRules.IsTransient(e))
        {
            // A lock that cannot be read, because of its ACL or its size, must not hide a cycle through the others.
            return _queues[path] = [];
        }
    }

    /// <summary>
    /// Chooses the contenders to read, with at most half of the remaining reads. The holders and the oldest waiters are at the front of
    /// a long queue, and the waiter that closed a cycle is at its end. A lock without waiters leads nowhere.
    /// </summary>
    private ZnodePath[] Choose(ZnodePath path, IReadOnlyList<string> names)
    {
        ZnodePath[] queue =
        [
            .. from name in names
               let shape = ContenderShape.Of(path / name, stat: default)
               where shape is not null
               orderby shape.Value.Sequence
               select path / name,
        ];
        int perEnd = (MaxReads - Reads) / 4;
        if (queue.Length < 2 || perEnd < 1)
            return [];
        return [.. queue.Where((child, index) => index < perEnd || index >= queue.Length - perEnd || child == waiter.Path)];
    }

    /// <summary>A waiter at <c>Awaited</c> says that it holds <c>Held</c>. The first steps are the caller's own, and have no such lock.</summary>
    private sealed record Step(HeldLock Held, LockContender Waiter, LockDescription? Awaited, Step? Previous);
}
