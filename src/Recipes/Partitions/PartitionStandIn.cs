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
internal sealed class PartitionStandIn : IAsyncDisposable
{
    // A member that crashes within one session timeout disappears within two.
    private const int WindowInSessionTimeouts = 3;

    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly RecipeContext _context;
    private readonly PartitionRunner _runner;
    private readonly CrashLoopDetector _detector;
    private readonly PartitionWorkers _workers;
    private readonly ITimer _loopEnd;
    private bool _isLooping;

    public PartitionStandIn(RecipeContext context, PartitionRunner runner)
    {
        _context = context;
        _runner = runner;
        _detector = new(context.Time);
        _workers = new(StandInAsync);
        _loopEnd = context.Time.CreateTimer(_ => OnLoopEnded(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>A running owner takes its lock again sooner than this.</summary>
    private TimeSpan FreeLimit => _runner.LongestDelay + Margin;

    /// <param name="owned">The names of the partitions that are assigned to this member.</param>
    public void Update(PartitionState state, string self, HashSet<string> owned)
    {
        TimeSpan window = WindowInSessionTimeouts * _context.Client.Session.Timeout;
        lock (_gate)
        {
            if (_detector.Update(state.View.Members.Keys, window))
            {
                _isLooping = true;
                _loopEnd.Change(window, Timeout.InfiniteTimeSpan);
            }

            IEnumerable<string> others = state.Set.Keys.Select(state.Set.NameOf).Where(name => !owned.Contains(name));
            _workers.RunOnly(_isLooping && state.View.Oldest == self ? others.ToHashSet(StringComparer.Ordinal) : []);
        }
    }

    public ValueTask DisposeAsync()
    {
        _loopEnd.Dispose();
        lock (_gate)
            return new(_workers.StopAsync());
    }

    private void OnLoopEnded()
    {
        lock (_gate)
        {
            _isLooping = false;
            _workers.RunOnly([]);
        }
    }

    private async Task StandInAsync(string name, CancellationToken ended)
    {
        ZnodePath guard = _runner.LockOf(name);
        while (await EmitsAsync(StaysFree(guard), ended))
        {
            _context.Logger.PartitionUnattended(guard, FreeLimit);
            using var wanted = CancellationTokenSource.CreateLinkedTokenSource(ended);
            Task running = _runner.RunAsync(name, wanted.Token);
            await EmitsAsync(OtherContenders(guard), ended);

            // Wait for the work even if a callback of its token throws.
            await Task.WhenAll(wanted.CancelAsync(), running);
        }
    }

    private IObservable<Unit> StaysFree(ZnodePath guard) => _context.KeepWatching(guard, _context.Client.ObserveChildren(guard))
        .Select(view => view is { Freshness: Freshness.Suspended } or { Current.Names.Count: > 0 }
            ? Observable.Never<Unit>()
            : Observable.FromAsync(token => Task.Delay(FreeLimit, _context.Time, token)))
        .Switch();

    private IObservable<TreeChange> OtherContenders(ZnodePath guard) => _context.KeepWatching(guard, _context.Client.ObserveTree(guard))
        .Where(change => change.Path != guard && change.After is { } znode && znode.Stat.EphemeralOwner != _context.Client.Session.Id);

    /// <summary>Returns false if the token is canceled or the client is closed first.</summary>
    private static async Task<bool> EmitsAsync<T>(IObservable<T> source, CancellationToken cancellationToken)
    {
        Task first = source.FirstAsync().ToTask(cancellationToken);
        await first.ConfigureAwait(RetryRules.NoThrow | ConfigureAwaitOptions.ForceYielding);
        return first.IsCompletedSuccessfully;
    }
}
