using System.Collections.Concurrent;
using System.Reactive.Disposables;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Reports which znodes of a queue have changed. Without recursive watches, it reports only the parent whose children have changed.
/// </summary>
internal sealed class QueueChanges(ICoordinationClient client, QueueLayout layout, Action onChange) : IDisposable
{
    private readonly SerialDisposable _watches = new();
    private IZnodeChangeTracker? _tracker;

    /// <summary>The changed parents, or null if the children are not being watched.</summary>
    private volatile ConcurrentDictionary<ZnodePath, bool>? _parents;

    /// <summary>Whether each znode is reported, before the response to any later request.</summary>
    public bool IsExact => _tracker is not null;

    /// <summary>Returns the changes since the previous call, or null if any znode may have changed. Calls must not overlap.</summary>
    public async ValueTask<IReadOnlyCollection<ZnodePath>?> TakeAsync(CancellationToken cancellationToken)
    {
        if (_tracker?.TakeChanges() is { } changes)
            return changes;
        if (_parents is { } parents)
            return [.. parents.Keys.Where(parent => parents.TryRemove(parent, out _))];

        _watches.Disposable = _tracker = null;
        try
        {
            _tracker = await client.TryTrackChangesAsync([layout.Items, layout.Locks, layout.Records], onChange, cancellationToken);
        }
        catch (AccessDeniedException)
        {
            _tracker = await client.TryTrackChangesAsync([layout.Items, layout.Locks], onChange, cancellationToken);
        }

        if (_tracker is null)
        {
            _parents = new();
            _watches.Disposable = new CompositeDisposable(Follow(layout.Items), Follow(layout.Locks));
        }
        else
        {
            // The stream of session changes ends when the client is closed. The next call then fails with the reason.
            IZnodeChangeTracker tracker = _tracker;
            _watches.Disposable = new CompositeDisposable(tracker, client.SessionChanges.Subscribe(static _ => { }, _ => End(tracker), () => End(tracker)));
        }

        return null;
    }

    public void Dispose() => _watches.Dispose();

    private IDisposable Follow(ZnodePath parent) => client.ObserveChildren(parent).Subscribe(
        _ =>
        {
            _parents?.TryAdd(parent, value: true);
            onChange();
        },
        _ => End(tracker: null),
        () => End(tracker: null));

    private void End(IZnodeChangeTracker? tracker)
    {
        tracker?.Dispose();
        _parents = null;
        onChange();
    }
}
