using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>Logs the holder of a lock for which a caller is still waiting. It reads the holder in the background. Thread-safe.</summary>
internal sealed class LongWaitReport
{
    // The front of a busy queue can leave before it is read, and a nested lock can be named like a contender.
    private const int MaxCandidates = 3;

    private readonly HolderReadLimit _limit = new();

    public void StillWaiting(RecipeContext context, ContenderQueue queue, Contender waiter, TimeSpan waited)
    {
        if (!context.Logger.IsEnabled(LogLevel.Information) || !string.IsNullOrEmpty(context.Client.ConnectionProblem))
            return;

        ZnodePath lastSeen = waiter.Waiter?.Queue.First is { } first ? queue.Path / first : queue.Path;
        if (_limit.TryBeginRead(lastSeen, context.Time))
            _ = ReportAsync(context, queue, waiter, waited);
    }

    private static async Task<Znode?> ReadHolderAsync(ICoordinationClient client, ContenderQueue queue)
    {
        ContenderReader reader = queue.Observer.NewReader();
        foreach (QueueEntry entry in reader.Read(await client.NamesAsync(queue.Path, CancellationToken.None)).InOrder().Take(MaxCandidates))
        {
            if (await client.TryGetAsync(queue.Path / entry.Name) is { } znode && reader.IsContender(entry.Name, znode.Stat))
                return znode;
        }

        return null;
    }

    private async Task ReportAsync(RecipeContext context, ContenderQueue queue, Contender waiter, TimeSpan waited)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        try
        {
            if (await ReadHolderAsync(context.Client, queue) is not { } znode || znode.Stat.Czxid == waiter.Czxid || !_limit.TryRemember(znode))
                return;

            var holder = HolderText.Of(znode, context.Time);
            string identity = znode.Stat.EphemeralOwner == waiter.Owner ? $"{holder.Identity} (this process)" : holder.Identity;
            context.Logger.StillWaiting(
                queue.Path, waited, identity, holder.Application, holder.Work, holder.SinceQueued, holder.TraceId, znode.Stat.Czxid);
        }
        catch (Exception)
        {
            // The client reports an outage or a denial itself.
        }
    }
}
