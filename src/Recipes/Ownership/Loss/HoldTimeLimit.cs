using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Cancels the work of a holder that exceeds its maximum hold time. It never releases the lock, because the work may still run.</summary>
internal static class HoldTimeLimit
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    /// <summary>Starts the limit, if any. Call it when the application gets the hold, so that the wait for further locks does not count.</summary>
    public static Hold Start(Hold hold, TimeSpan? maximumHoldTime)
    {
        if (maximumHoldTime is { } limit)
            _ = EnforceAsync(hold, limit);
        return hold;
    }

    private static async Task EnforceAsync(Hold hold, TimeSpan limit)
    {
        Task ended = hold.Ended;
        await ended.WaitAsync(limit, hold.Context.Time, CancellationToken.None).ConfigureAwait(RetryRules.NoThrow);
        if (!hold.IsHeld)
            return;

        // The description omits the lock's name, which can contain a user's data.
        using var problem = new HealthProblem(hold.Context.Client);
        problem.Report("A lock is still held after its maximum hold time. Log event 3011 names it.");
        hold.Loss.IsOverdue = true;
        hold.Loss.Cancel();
        hold.Context.Logger.HoldTimeExceeded(hold.Contender.Path, limit);
        _ = MarkAsync(hold, limit);
        await ended;
    }

    /// <summary>Tells <c>doctor</c> and the dashboard. Never fails.</summary>
    private static async Task MarkAsync(Hold hold, TimeSpan limit)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        Task ended = hold.Ended;
        while (!ended.IsCompleted)
        {
            try
            {
                await ContenderData.RewriteAsync(hold.Context.Client, hold.Contender, data => OverdueMark.AddTo(data, limit));
                return;
            }
            catch (Exception e)
            {
                if (!ContenderData.MayRetryAfter(e))
                    return;
            }

            await ended.WaitAsync(RetryDelay, hold.Context.Time, CancellationToken.None).ConfigureAwait(RetryRules.NoThrow);
        }
    }
}
