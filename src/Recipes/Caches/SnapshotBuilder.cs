using System.Reactive.Linq;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// Turns the changes of a tree watch into immutable snapshots. It publishes none while the initial read, or the read after a reconnect, is
/// incomplete. Each subscription has its own builder, and its changes arrive one at a time.
/// </summary>
internal abstract class SnapshotBuilder<TSnapshot>
    where TSnapshot : class
{
    private bool _isLoaded;
    private bool _isSuspended;

    public static IObservable<TSnapshot> Observe(Func<IObservable<TreeChange>> changes, Func<SnapshotBuilder<TSnapshot>> create) =>
        Observable.Defer(() => changes().Select(create().Next)
            .Where(static snapshot => snapshot is not null).Select(static snapshot => snapshot!));

    /// <summary>Applies the creation, update or deletion of one znode.</summary>
    /// <returns>Whether the change affects the snapshot.</returns>
    protected abstract bool Apply(TreeChange change);

    /// <summary>Creates a snapshot. It must share unchanged data with the previous one, because this runs after every change.</summary>
    /// <returns>Null to publish nothing.</returns>
    protected abstract TSnapshot? Build(Freshness freshness);

    private TSnapshot? Next(TreeChange change)
    {
        switch (change.Kind)
        {
            case TreeChangeKind.Initialized or TreeChangeKind.Resynced:
                (_isLoaded, _isSuspended) = (true, false);
                return Build(change.Kind == TreeChangeKind.Resynced ? Freshness.Resynced : Freshness.Live);
            case TreeChangeKind.Suspended:
                _isSuspended = true;
                return _isLoaded ? Build(Freshness.Suspended) : null;
            default:
                return Apply(change) && _isLoaded && !_isSuspended ? Build(Freshness.Live) : null;
        }
    }
}
