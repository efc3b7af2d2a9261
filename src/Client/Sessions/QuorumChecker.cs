namespace Coordination.Client;

/// <summary>
/// Checks whether the connected server has a quorum. Each check is a transaction on the whole ensemble, so concurrent callers share one,
/// and none is sent if a quorum has confirmed another request recently.
/// </summary>
/// <param name="maxAge">How long a confirmation stays valid. Null means a third of the session timeout, but at least one second.</param>
internal sealed class QuorumChecker(SessionLoop loop, TimeSpan? maxAge)
{
    private static readonly TimeSpan MinAge = TimeSpan.FromSeconds(1);
    private static readonly Task<QuorumCheckResult> Known = Task.FromResult(QuorumCheckResult.Succeeded);

    private readonly Lock _gate = new();
    private QuorumCheckRequest? _check;

    private TimeSpan MaxAge => maxAge ?? TimeSpan.FromTicks(Math.Max(MinAge.Ticks, loop.Publisher.Session.Timeout.Ticks / 3));

    /// <summary>Sends a check unless one is in flight or a recent confirmation exists.</summary>
    /// <param name="within">How old a confirmation may be for this caller, or null for the configured age.</param>
    /// <returns>A task that completes when the response arrives or the connection is lost. It has no timeout.</returns>
    public Task<QuorumCheckResult> CheckAsync(TimeSpan? within = null)
    {
        lock (_gate)
        {
            // Keep these two tests in this order. A check records its confirmation before it completes, so a check that has just succeeded
            // is caught by the second test, and no duplicate is sent.
            if (_check is { Answered.IsCompleted: false } asked)
                return asked.Answered;
            if (loop.Publisher.WasConfirmedWithin(within ?? MaxAge))
                return Known;

            _check = new();
            loop.Send(_check);
            return _check.Answered;
        }
    }
}
