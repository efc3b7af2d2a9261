namespace Coordination.Recipes;

/// <summary>Runs the steps of a composite lock or a semaphore.</summary>
internal static class HoldGathering
{
    /// <summary>Acquires several locks or leases, one at a time. If it cannot acquire all of them, it releases those that it has.</summary>
    public static async Task<Hold[]?> GatherAsync(
        this LockCall call, IEnumerable<HoldRequest> requests, IProgress<int>? position, CancellationToken cancellationToken)
    {
        while (true)
        {
            List<Hold> holds = [];
            bool complete = false;
            try
            {
                foreach (HoldRequest request in requests)
                {
                    if (await request.AcquireAsync(call, position, cancellationToken) is not { } hold)
                        return null;
                    holds.Add(hold);
                    call.Limit.Progressed();
                }

                // If one was lost partway, the caller would get fewer than it requested. Acquire all of them again.
                complete = holds.TrueForAll(static hold => hold.IsHeld);
                if (complete)
                    return [.. holds];
            }
            finally
            {
                // Release in the background, because the timeout may have elapsed and the client may be disconnected.
                if (!complete)
                    holds.ForEach(static hold => _ = hold.DisposeAsync().AsTask());
            }
        }
    }
}
