using System.Collections.Concurrent;
using System.Reactive.Linq;
using System.Runtime.ExceptionServices;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Reads every znode after each change. Used when <see cref="IZnodeChangeTracker"/> is unavailable.</summary>
internal sealed class RescanningSubtreeReader : ISubtreeReader
{
    private readonly ICoordinationClient _client;
    private readonly IReadOnlyList<ZnodePath> _roots;
    private readonly ConcurrentQueue<ZnodePath> _notified = new();
    private readonly HashSet<ZnodePath> _pending = [];
    private readonly Func<ZnodePath, CancellationToken, ValueTask> _sync;
    private readonly IDisposable _subscription;
    private volatile Exception? _watchError;

    public RescanningSubtreeReader(ICoordinationClient client, IReadOnlyList<ZnodePath> roots, Action onChange, Func<ZnodePath, CancellationToken, ValueTask> sync)
    {
        (_client, _roots, _sync) = (client, roots, sync);
        _subscription = roots.Select(root => client.ObserveTree(root)).Merge()
            .Where(static change => change.Kind != TreeChangeKind.Suspended && RolloutPaths.AffectedBy(change.Path) is not null)
            .Subscribe(
                change =>
                {
                    _notified.Enqueue(change.Path);
                    onChange();
                },
                error =>
                {
                    _watchError = error;
                    onChange();
                });
    }

    public bool IsBroken => _watchError is not null;

    public bool HasPending => _pending.Count > 0;

    public int MaxPasses => 5;

    public void Dispose() => _subscription.Dispose();

    public bool CollectChanges()
    {
        int before = _pending.Count;
        while (_notified.TryDequeue(out ZnodePath path))
            _pending.Add(path);
        return _pending.Count > before;
    }

    public async Task<SubtreeChanges?> TryReadAsync(bool everything, CancellationToken cancellationToken)
    {
        if (_watchError is { } error)
            ExceptionDispatchInfo.Throw(error);

        CollectChanges();
        _pending.Clear();
        for (int pass = 0; pass < MaxPasses; pass++)
        {
            await _sync(_roots[0], cancellationToken);
            if (await SubtreeSnapshot.TryReadAsync(_client, _roots, cancellationToken) is { } snapshot)
                return new(snapshot.Znodes.ToDictionary(static znode => znode.Path, static znode => (Znode?)znode), IsComplete: true);
        }

        return null;
    }
}
