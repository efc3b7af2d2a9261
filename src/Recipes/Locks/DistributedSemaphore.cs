using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// A semaphore in the layout of Curator's InterProcessSemaphoreV2. A caller first acquires an ordinary lock, the entry lock
/// (<c>&lt;path&gt;/locks/_c_&lt;uuid&gt;-lock-&lt;seq&gt;</c>). It then creates a lease znode
/// (<c>&lt;path&gt;/leases/_c_&lt;uuid&gt;-lease-&lt;seq&gt;</c>) and waits until that lease is granted.
/// </summary>
/// <remarks>
/// Curator grants a lease if the total number of lease znodes is within the limit. This class grants a lease if its position in the queue
/// is within the limit. The rules are compatible, because both reject the newest lease when there are too many. An attempt with a zero
/// timeout can therefore skip the entry lock, and cannot fail just because that lock is held. <para>A caller that needs several leases
/// holds the entry lock until it has them all. Only one waiter at a time has a partial set, so waiters cannot deadlock. Curator releases
/// the entry lock after each lease, so two Curator callers can deadlock.</para> <para>If enough leases are free for a waiter and all those
/// ahead of it, the waiter makes a zero-timeout attempt and keeps its queue position in case that fails. Only the entry lock's holder may
/// keep an ungranted lease znode while it waits. Curator counts ungranted znodes too, so a Curator waiter and the owner of a later
/// ungranted znode would wait for each other.</para>
/// </remarks>
internal sealed class DistributedSemaphore : IDistributedSemaphore
{
    private readonly RecipeContext _context;
    private readonly ZnodePath _path;
    private readonly ContenderIdentity _identity;
    private readonly HoldPolicy _policy;
    private readonly HoldRequest _leases;
    private readonly TimeSpan? _maximumHoldTime;

    public DistributedSemaphore(RecipeContext context, string name, ZnodePath path, int maxCount, LockOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxCount, 1);
        _context = context;
        _path = path;
        _maximumHoldTime = LockOptions.CheckHoldTime(options.MaximumHoldTime);
        Name = name;
        MaxCount = maxCount;
        (_identity, _policy) = (options.ToIdentity(context), options.Policy);
        var leases = new ContenderQueue(context, path / "leases", QueueRules.Leases(maxCount))
        {
            TemporaryParentsUnder = options.TemporaryParentsOf(path),
            RefusesValuesInParents = options.IsOutsideBasePath(path),
        };
        _leases = new(context, leases, RecipeNames.Semaphore, _identity, _policy) { IsAdmitted = true };
    }

    public string Name { get; }

    public int MaxCount { get; }

    public async ValueTask<IDistributedSemaphoreHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        LockTimeout.Check(timeout);
        await LeaveContext.Now();
        return await AttemptAsync(timeout, position: null, cancellationToken);
    }

    public ValueTask<IDistributedSemaphoreHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        LockTimeout.OrThrowAsync(wait => AttemptAsync(wait, position: null, cancellationToken), Text(1), timeout);

    public ValueTask<IDistributedSemaphoreHandle> AcquireAsync(
        IProgress<int> position, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(position);
        return LockTimeout.OrThrowAsync(wait => AttemptAsync(wait, position, cancellationToken), Text(1), timeout);
    }

    public async ValueTask<IDistributedSemaphoreLeases?> TryAcquireAsync(
        int count, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        Check(count);
        LockTimeout.Check(timeout);
        await LeaveContext.Now();
        return await AttemptAsync(count, timeout, cancellationToken);
    }

    public ValueTask<IDistributedSemaphoreLeases> AcquireAsync(
        int count, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        Check(count);
        return LockTimeout.OrThrowAsync(wait => AttemptAsync(count, wait, cancellationToken), Text(count), timeout);
    }

    public async ValueTask<LockQueue> InspectAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        IReadOnlyList<ContenderView> leases = await _leases.Queue.Inspector.InspectAsync(cancellationToken);
        IReadOnlyList<ContenderView> entryLock = await EntryLock(1).Inspector.InspectAsync(cancellationToken);

        // The entry lock's holder appears in both lists while its lease znode waits to be granted. Report that caller only once.
        bool ready = leases.Any(static lease => !lease.Holds);
        IEnumerable<ContenderView> waiting =
            entryLock.Skip(ready ? 1 : 0).Select(static view => view with { Holds = false, Mode = LockMode.Shared });
        return new(Name, LockContender.Describe(leases.Concat(waiting)));
    }

    private string Text(int count) =>
        $"{(count == 1 ? "a lease" : Invariant($"{count} leases"))} of the semaphore {LockTimeout.Describe(Name, _path)}";

    private ContenderQueue EntryLock(int count) => new(_context, _path / "locks", QueueRules.Mutex())
    {
        TemporaryParentsUnder = _leases.Queue.TemporaryParentsUnder,
        RefusesValuesInParents = _leases.Queue.RefusesValuesInParents,
        NamePrefix = EntryLockBypass.NamePrefix(count),
    };

    private void Check(int count)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, MaxCount);
    }

    private async Task<IDistributedSemaphoreHandle?> AttemptAsync(
        TimeSpan timeout, IProgress<int>? position, CancellationToken cancellationToken) =>
        await RunAsync(1, timeout, position, cancellationToken) is { } leases ? new SemaphoreHandle(leases[0], _maximumHoldTime) : null;

    private async Task<IDistributedSemaphoreLeases?> AttemptAsync(int count, TimeSpan timeout, CancellationToken cancellationToken) =>
        await RunAsync(count, timeout, position: null, cancellationToken) is { } leases
            ? new SemaphoreLeases(_context, leases, _maximumHoldTime)
            : null;

    private Task<Hold[]?> RunAsync(int count, TimeSpan timeout, IProgress<int>? position, CancellationToken cancellationToken) => LockCall.RunAsync(
        _context, RecipeNames.Semaphore, _path, timeout, outageTimeout: null, ticket: null,
        (call, token) => timeout == TimeSpan.Zero ? TryOnceAsync(call, count, token) : WaitAsync(call, count, position, token), cancellationToken);

    private async Task<Hold[]?> WaitAsync(LockCall call, int count, IProgress<int>? position, CancellationToken cancellationToken)
    {
        IProgress<int>? entryLockPosition = position is null ? null : new EntryLockPosition(position);
        while (true)
        {
            (Hold? entryLock, Hold[]? leases) = await QueueAsync(call, count, entryLockPosition, cancellationToken);
            if (leases is not null)
                return leases;

            // The timeout has elapsed, but try once without the entry lock, because its holder may have crashed while leases are free.
            if (entryLock is null)
                return await TryOnceAsync(call, count, cancellationToken);

            // Stop waiting for leases if the entry lock is lost, because two callers that each hold some leases could deadlock.
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, entryLock.HandleLostToken);
            try
            {
                return await GatherAsync(call, count, position, either.Token);
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                _context.Logger.Reentering(entryLock.Contender.Path);
            }
            finally
            {
                // Release in the background, because the timeout may have elapsed and the client may be disconnected.
                _ = entryLock.ReleaseAsync();
            }
        }
    }

    /// <summary>Waits at the entry lock until the caller holds either that lock or its leases, or the timeout elapses.</summary>
    private async Task<(Hold? EntryLock, Hold[]? Leases)> QueueAsync(
        LockCall call, int count, IProgress<int>? position, CancellationToken cancellationToken)
    {
        using var granted = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Hold[]? leases = null;
        Hold? entryLock = null;
        var request = new HoldRequest(_context, EntryLock(count), RecipeNames.SemaphoreEntryLock, _identity, _policy)
        {
            IsAdmitted = true,
            WhileWaiting = count < MaxCount ? TryEarlyAsync : null,
        };
        try
        {
            entryLock = await request.AcquireAsync(call, position, granted.Token);
        }
        catch (Exception) when (leases is not null)
        {
            // TryEarlyAsync acquired the leases and canceled this wait. The caller's znode at the entry lock is being deleted.
        }

        if (leases is null)
            return (entryLock, null);
        _ = entryLock?.ReleaseAsync();
        return (null, leases);

        async Task TryEarlyAsync(Contender waiter, CancellationToken waitEnded)
        {
            try
            {
                // The attempt does not use waitEnded. If reaching the entry lock canceled it, the caller would create its leases twice.
                while (leases is null && await EntryLockBypass.WaitAsync(_context.Client, _path, MaxCount, waiter.Path.Name, waitEnded))
                    leases = await TryLeasesWithoutWaitingAsync(call, count, cancellationToken);
            }
            catch (Exception e) when (e is CoordinationException || RetryRules.IsUnavailable(e))
            {
                _context.Logger.WaitInterrupted(_path, e);
            }

            if (leases is not null)
                _ = granted.CancelAsync();
        }
    }

    private Task<Hold[]?> TryLeasesWithoutWaitingAsync(LockCall call, int count, CancellationToken cancellationToken) => WaitLimit.RunAsync(
        _context, _path, TimeSpan.Zero, (noWait, token) => GatherAsync(call with { Limit = noWait }, count, position: null, token), cancellationToken);

    private async Task<Hold[]?> TryOnceAsync(LockCall call, int count, CancellationToken cancellationToken)
    {
        using var permit = new Permit(_leases.Queue, count, cancellationToken);
        if (!await PerClient<Admission>.Of(_context).AdmitAsync(call, permit))
            return null;
        Hold[]? leases = await GatherAsync(call, count, position: null, cancellationToken);
        permit.HasAcquired = leases is not null;
        return leases;
    }

    private Task<Hold[]?> GatherAsync(LockCall call, int count, IProgress<int>? position, CancellationToken cancellationToken) =>
        call.GatherAsync(Enumerable.Repeat(_leases, count), position, cancellationToken);

    /// <summary>Reports the queue position at the entry lock plus one, because the caller must then also wait for a lease.</summary>
    private sealed class EntryLockPosition(IProgress<int> position) : IProgress<int>
    {
        public void Report(int value)
        {
            if (value > 0)
                position.Report(value + 1);
        }
    }
}
