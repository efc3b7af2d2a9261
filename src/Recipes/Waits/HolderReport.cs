using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>Logs each holder that kept a lock during a caller's whole wait. It reads the holder's znode in the background. Thread-safe.</summary>
internal sealed class HolderReport
{
    private readonly HolderReadLimit _limit = new();

    /// <param name="holder">The name of the contender that was at the front when the waiter entered the queue.</param>
    public void TimedOut(RecipeContext context, ContenderQueue queue, Contender waiter, string holder, TimeSpan timeout)
    {
        bool hasMoved = waiter.Waiter is { } local && local.Queue.First != holder;
        if (hasMoved || !context.Logger.IsEnabled(LogLevel.Information) || !string.IsNullOrEmpty(context.Client.ConnectionProblem))
            return;

        ZnodePath path = queue.Path / holder;
        if (_limit.TryBeginRead(path, context.Time))
            _ = ReportAsync(context, path, waiter.Czxid, timeout);
    }

    private async Task ReportAsync(RecipeContext context, ZnodePath path, long waiterCzxid, TimeSpan timeout)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        try
        {
            // A persistent znode with such a name is a nested lock, and a newer one has only reused the name.
            if (await context.Client.TryGetAsync(path) is not { Stat.EphemeralOwner: not 0 } znode || znode.Stat.Czxid > waiterCzxid)
                return;
            if (!_limit.TryRemember(znode))
                return;

            var holder = HolderText.Of(znode, context.Time);
            context.Logger.HolderOutlastedWait(
                path.Parent, timeout, holder.Identity, holder.Application, holder.Work, holder.SinceQueued, holder.TraceId, znode.Stat.Czxid);
        }
        catch (Exception)
        {
            // The caller has its result, and the client reports an outage or a denial itself.
        }
    }
}
