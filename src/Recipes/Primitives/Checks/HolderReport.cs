using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// Logs each holder that kept a lock during a caller's whole wait. It reads the holder's znode in the background, and limits those reads for
/// the whole client. Thread-safe.
/// </summary>
internal sealed class HolderReport
{
    public const int ReadsPerMinute = 10;

    private const int MaxRemembered = 1024;
    private const string Unknown = "unknown";

    private readonly Lock _gate = new();
    private readonly HashSet<ZnodePath> _readThisMinute = [];
    private readonly Dictionary<ZnodePath, long> _reportedTokens = [];
    private long _minuteBegan;

    /// <param name="holder">The name of the contender that was at the front when the waiter entered the queue.</param>
    public void TimedOut(RecipeContext context, ContenderQueue queue, Contender waiter, string holder, TimeSpan timeout)
    {
        bool hasMoved = waiter.Waiter is { } local && local.Queue.First != holder;
        if (hasMoved || !context.Logger.IsEnabled(LogLevel.Information) || !string.IsNullOrEmpty(context.Client.ConnectionProblem))
            return;

        ZnodePath path = queue.Path / holder;
        if (TryBeginRead(path, isUnique: ContenderName.IsProtected(holder), context.Time))
            _ = ReportAsync(context, path, waiter.Czxid, timeout);
    }

    private static string Printable(string? text) => string.IsNullOrEmpty(text) ? Unknown : PrintableText.Of(text);

    private bool TryBeginRead(ZnodePath holder, bool isUnique, TimeProvider time)
    {
        lock (_gate)
        {
            if (isUnique && _reportedTokens.ContainsKey(holder))
                return false;
            if (_readThisMinute.Count == 0 || time.GetElapsedTime(_minuteBegan) >= TimeSpan.FromMinutes(1))
            {
                _readThisMinute.Clear();
                _minuteBegan = time.GetTimestamp();
            }

            return _readThisMinute.Count < ReadsPerMinute && _readThisMinute.Add(holder);
        }
    }

    private bool TryRemember(Znode holder)
    {
        lock (_gate)
        {
            if (_reportedTokens.GetValueOrDefault(holder.Path) == holder.Stat.Czxid)
                return false;
            if (_reportedTokens.Count == MaxRemembered)
                _reportedTokens.Clear();
            _reportedTokens[holder.Path] = holder.Stat.Czxid;
            return true;
        }
    }

    private async Task ReportAsync(RecipeContext context, ZnodePath path, long waiterCzxid, TimeSpan timeout)
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        try
        {
            // A persistent znode with such a name is a nested lock, and a newer one has only reused the name.
            if (await context.Client.TryGetAsync(path) is not { Stat.EphemeralOwner: not 0 } znode || znode.Stat.Czxid > waiterCzxid)
                return;
            if (!TryRemember(znode))
                return;

            LockContender holder = LockContender.Describe(znode);
            long queuedSeconds = Math.Max(0, (long)(context.Time.GetUtcNow() - holder.Since).TotalSeconds);
            context.Logger.HolderOutlastedWait(
                path.Parent, timeout, Printable(holder.Identity), Printable(holder.Application), Printable(holder.Work?.ToString()),
                TimeSpan.FromSeconds(queuedSeconds), holder.TraceId ?? Unknown, holder.FencingToken);
        }
        catch (Exception)
        {
            // The caller has its result, and the client reports an outage or a denial itself.
        }
    }
}
