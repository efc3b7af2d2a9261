using Coordination.Server.Replication;
using Coordination.Server.Threading;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Limits the reply bytes that one loop iteration produces, because the limits on unread bytes are checked only between iterations. There
/// are two budgets: one for new requests, and one for reads that were queued behind a write. The first reply is always allowed, so every
/// client makes progress.
/// </summary>
internal sealed class ReplyBudget(ReplicaStatistics statistics, TrafficLimits limits, MonotonicClock clock) : IResponseBudget
{
    private const long NotStarted = -1;

    private long _iteration;

    // For each of the two budgets, the server's total output bytes when this iteration first used that budget.
    private long _beforeRequests = NotStarted;
    private long _beforeWaitingReads = NotStarted;

    public void BeginIteration()
    {
        _iteration++;
        _beforeRequests = _beforeWaitingReads = NotStarted;
    }

    /// <summary>Whether further requests must wait for the next iteration.</summary>
    public bool IsUsedUp() => IsUsedUp(ref _beforeRequests);

    /// <summary>Gives new requests a full budget again.</summary>
    public void Renew() => _beforeRequests = NotStarted;

    /// <inheritdoc/>
    public bool TryTake(ClientLink link, int length)
    {
        if (IsUsedUp(ref _beforeWaitingReads))
            return false;

        var client = (ConnectedClient)link.Owner!;
        if (client.WaitingReadsIteration != _iteration)
        {
            client.WaitingReadsIteration = _iteration;
            client.WaitingReadsBudget = new IterationBudget(limits, clock);
        }

        if (client.WaitingReadsBudget.IsUsedUp())
            return false;

        client.WaitingReadsBudget.Take(length);
        return true;
    }

    private bool IsUsedUp(ref long before)
    {
        long total = statistics.OutputBytes;
        if (before == NotStarted)
            before = total;
        return total - before >= limits.MaxIterationOutput;
    }
}
