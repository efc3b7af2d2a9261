using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Acquires locks in the order of their paths, and each path only once. The composite lock has no znode of its own.</summary>
internal sealed class DistributedCompositeLock(RecipeContext context, IReadOnlyList<DistributedLock> locks) : IDistributedCompositeLock
{
    private readonly HoldRequest[] _requests = locks.Count == 0
        ? throw new ArgumentException("A composite lock requires at least one lock.", nameof(locks))
        : [.. locks.Select(static part => part.Request).DistinctBy(PathOf).OrderBy(PathOf, StringComparer.Ordinal)];

    public IReadOnlyList<string> Names { get; } = [.. locks.Select(static part => part.Name)];

    private string Text =>
        $"the composite lock of {string.Join(", ", locks.Select(static part => LockTimeout.Describe(part.Name, part.Request.Queue.Path)))}";

    public async ValueTask<IDistributedCompositeLockHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        LockTimeout.Check(timeout);
        await LeaveContext.Now();
        return await AttemptAsync(timeout, cancellationToken);
    }

    public ValueTask<IDistributedCompositeLockHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        LockTimeout.OrThrowAsync(wait => AttemptAsync(wait, cancellationToken), Text, timeout);

    public async ValueTask<IReadOnlyList<LockQueue>> InspectAsync(CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return await Task.WhenAll(locks.Select(part => part.InspectAsync(cancellationToken).AsTask()));
    }

    private static string PathOf(HoldRequest request) => request.Queue.Path.Value;

    private async Task<IDistributedCompositeLockHandle?> AttemptAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        ZnodePath first = _requests[0].Queue.Path;
        using var acquisition = Acquisition.Begin(context, RecipeNames.CompositeLock, first);
        return await acquisition.RecordAsync(WaitLimit.RunAsync(
            context, first, timeout, (limit, token) => GatherAsync(acquisition, limit, token), cancellationToken));
    }

    private async Task<CompositeLockHandle?> GatherAsync(Acquisition acquisition, WaitLimit limit, CancellationToken cancellationToken)
    {
        bool hasQueued = false;
        while (true)
        {
            Dictionary<string, Hold> holds = new(_requests.Length, StringComparer.Ordinal);
            bool complete = false;
            try
            {
                foreach (HoldRequest request in _requests)
                {
                    if (await request.RunGatedAsync(acquisition, limit, position: null, hasQueued, cancellationToken) is not { } hold)
                        return null;
                    holds.Add(PathOf(request), hold);
                    hasQueued = true;
                    limit.Progressed();
                }

                // If the session was lost partway, the first locks are gone. Acquire all of them again.
                complete = holds.Values.All(static hold => hold.IsHeld);
                if (complete)
                {
                    foreach (Hold hold in holds.Values)
                        HoldTimeLimit.Start(hold, locks[0].MaximumHoldTime);
                    return new(context, [.. locks.Select(part => holds[PathOf(part.Request)])]);
                }
            }
            finally
            {
                // Release in the background, because the timeout may have elapsed and the client may be disconnected.
                if (!complete)
                    _ = Task.WhenAll(holds.Values.Select(static hold => hold.ReleaseAsync()));
            }
        }
    }
}
