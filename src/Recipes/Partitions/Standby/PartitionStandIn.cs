using System.Reactive;
using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// An instance that restarts faster than its sessions expire always has a dead member in the group, and even shares can pass a partition from
/// one such member to the next forever. During such a loop, the oldest member runs the partitions whose locks stay free.
/// </summary>
internal sealed class PartitionStandIn(RecipeContext context, PartitionRunner runner)
{
    // Larger shares are divided among live members too, and could exceed the limit on one session's locks.
    private const int LargestShare = 10;

    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(5);

    private readonly CrashLoopDetector _detector = new(context.Time);

    /// <summary>A running owner takes its lock again sooner than this.</summary>
    private TimeSpan FreeLimit => runner.LongestDelay + Margin;

    /// <summary>Returns the names of the partitions for which this member stands in unless it owns them.</summary>
    public HashSet<string> Update(PartitionState state, string self)
    {
        (PartitionGroupView view, PartitionSet set) = state;
        _detector.Update(view.Members.Keys, CrashLoopDetector.WindowOf(context.Client));
        bool isOnDuty = _detector.IsLooping && view.Oldest == self && set.Keys.Length <= LargestShare * view.Members.Count;
        return isOnDuty ? set.Keys.Select(set.NameOf).ToHashSet(StringComparer.Ordinal) : [];
    }

    /// <summary>Works on a partition whenever its lock stays free, until another session queues for it.</summary>
    public async Task RunAsync(string name, CancellationToken ended)
    {
        ZnodePath guard = runner.LockOf(name);
        while (await EmitsAsync(StaysFree(guard), ended))
        {
            context.Logger.PartitionUnattended(guard, FreeLimit);
            using var wanted = CancellationTokenSource.CreateLinkedTokenSource(ended);
            Task running = runner.RunAsync(name, wanted.Token);
            await EmitsAsync(OtherContenders(guard), ended);
            await Task.WhenAll(wanted.CancelAsync(), running);
        }
    }

    /// <summary>Returns false if the source ends or the token is canceled first.</summary>
    private static async Task<bool> EmitsAsync<T>(IObservable<T> source, CancellationToken cancellationToken)
    {
        Task first = source.FirstAsync().ToTask(cancellationToken);
        await first.ConfigureAwait(RetryRules.NoThrow | ConfigureAwaitOptions.ForceYielding);
        return first.IsCompletedSuccessfully;
    }

    // After the loop, the next change of the lock ends the watch.
    private IObservable<Unit> StaysFree(ZnodePath guard) => context.KeepWatching(guard, context.Client.ObserveChildren(guard))
        .Publish(views => views.Select(WaitIfFree).Switch().TakeUntil(views.Where(_ => !_detector.IsLooping)));

    private IObservable<Unit> WaitIfFree(ChildrenView view) => view is { Freshness: Freshness.Suspended } or { Current.Names.Count: > 0 }
        ? Observable.Never<Unit>()
        : Observable.FromAsync(token => Task.Delay(FreeLimit, context.Time, token));

    private IObservable<TreeChange> OtherContenders(ZnodePath guard) => context.KeepWatching(guard, context.Client.ObserveTree(guard))
        .Where(change => change.Path != guard && change.After is { } znode && znode.Stat.EphemeralOwner != context.Client.Session.Id);
}
