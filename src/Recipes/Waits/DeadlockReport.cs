using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// Runs one client's searches for deadlocks, and logs what they find. A waiter that searches after its timeout still blocks those behind
/// it, so the client runs one search at a time, within a budget. Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "No wait handle is created.")]
internal sealed class DeadlockReport
{
    /// <summary>The longest time by which a search delays a timeout.</summary>
    public static readonly TimeSpan TimeoutDelay = TimeSpan.FromMilliseconds(250);

    private readonly SemaphoreSlim _turn = new(1);
    private readonly ConditionalWeakTable<Hold, object> _reported = [];
    private readonly SearchBudget _budget = new();
    private readonly WarningPace _warnings = new();
    private (LockCycle? Cycle, long FoundAt) _latest;

    /// <summary>Looks briefly for a cycle through a waiter, and logs it. Never fails.</summary>
    /// <returns>The cycle, if there is one, and whether the answer is final. It is not if the search was skipped or interrupted.</returns>
    public async ValueTask<(LockCycle? Cycle, bool IsFinal)> SearchAsync(
        RecipeContext context, ContenderQueue queue, Contender waiter, bool hasTimedOut, CancellationToken cancellationToken)
    {
        Hold[] holds = waiter.Ticket?.HeldBy(context.Client) ?? [];
        if (holds.Length == 0)
            return (null, true);
        if (!string.IsNullOrEmpty(context.Client.ConnectionProblem))
            return (null, false);

        (LockCycle? cycle, bool isFinal) = Array.Exists(holds, hold => queue.Includes(hold.Queue))
            ? (OfOneCaller(queue, waiter), true)
            : await SearchInTurnAsync(context, waiter, holds, hasTimedOut ? TimeoutDelay : LockCycle.LongWait / 2, cancellationToken);
        if (cycle is not null && Array.Find(holds, hold => cycle.Locks.Contains(hold.Queue.Path)) is { } held && _reported.TryAdd(held, this)
            && !_warnings.TryLog(held, cycle, hasTimedOut))
        {
            _reported.Remove(held);
        }

        return (cycle, isFinal);
    }

    private static LockCycle OfOneCaller(ContenderQueue queue, Contender waiter) =>
        new([queue.Path], LockWait.Describe(waiter.Describe(), queue.Path, queue.Path), [waiter.Czxid]);

    private async Task<(LockCycle? Cycle, bool IsFinal)> SearchInTurnAsync(
        RecipeContext context, Contender waiter, Hold[] holds, TimeSpan limit, CancellationToken cancellationToken)
    {
        if (!_budget.TryAdmit(context.Time))
            return (null, false);

        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        using var timeout = new CancellationTokenSource(limit, context.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            await _turn.WaitAsync(either.Token);
            try
            {
                // Two callers of this client can time out together. The one that searches first then leaves, which ends the cycle.
                if (_latest.Cycle?.Waiters.Contains(waiter.Czxid) == true && context.Time.GetElapsedTime(_latest.FoundAt) <= TimeoutDelay)
                    return (_latest.Cycle, true);
                return _budget.HasRest ? (await SpendAsync(context, waiter, holds, either.Token), true) : (null, false);
            }
            finally
            {
                _turn.Release();
            }
        }
        catch (Exception)
        {
            // The search is only diagnostic, and the client reports an outage itself.
            return (null, false);
        }
    }

    private async Task<LockCycle?> SpendAsync(RecipeContext context, Contender waiter, Hold[] holds, CancellationToken cancellationToken)
    {
        var search = new DeadlockSearch(context.Client, waiter);
        long began = context.Time.GetTimestamp();
        try
        {
            LockCycle? cycle = await search.RunAsync(holds, cancellationToken);
            if (cycle is not null)
                _latest = (cycle, context.Time.GetTimestamp());
            return cycle;
        }
        finally
        {
            _budget.Spend(search.Reads, context.Time.GetElapsedTime(began));
        }
    }
}
