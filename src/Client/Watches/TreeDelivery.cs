using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>
/// Delivers the changes of a subtree to one observer. If too many changes are pending, those for the same path are merged into a single
/// change from the earliest state to the latest, so the observer still ends up with the current state.
/// </summary>
/// <param name="bound">The number of pending changes at which merging starts.</param>
/// <param name="onFailed">Called after the observer has thrown.</param>
internal sealed class TreeDelivery(int bound, IObserver<TreeChange> observer, ILogger log, Action onFailed) : Delivery<TreeChange>(observer, log)
{
    private readonly LinkedList<TreeChange> _waiting = [];
    private readonly Dictionary<ZnodePath, LinkedListNode<TreeChange>> _latest = [];

    public void Add(TreeChange change)
    {
        lock (Gate)
        {
            if (_waiting.Count < bound || change.Kind >= TreeChangeKind.Initialized)
                Append(change);
            else
                Merge(change);
            Schedule();
        }
    }

    /// <inheritdoc/>
    protected override bool TryTake(out TreeChange value)
    {
        value = null!;
        if (_waiting.First is not { } first)
            return false;

        value = first.Value;
        _waiting.RemoveFirst();
        if (_latest.TryGetValue(value.Path, out LinkedListNode<TreeChange>? latest) && ReferenceEquals(latest, first))
            _latest.Remove(value.Path);
        return true;
    }

    /// <inheritdoc/>
    protected override void Failed() => onFailed();

    private void Append(TreeChange change)
    {
        // Keep only the later of two consecutive Suspended or Resynced changes, so that they do not pile up on an unstable connection.
        if (change.Kind >= TreeChangeKind.Suspended && _waiting.Last?.Value.Kind >= TreeChangeKind.Suspended)
            _waiting.RemoveLast();
        LinkedListNode<TreeChange> added = _waiting.AddLast(change);
        if (change.Kind < TreeChangeKind.Initialized)
            _latest[change.Path] = added;
    }

    private void Merge(TreeChange change)
    {
        if (!_latest.Remove(change.Path, out LinkedListNode<TreeChange>? earlier))
        {
            Append(change);
            return;
        }

        Znode? before = earlier.Value.Before;
        Znode? after = change.After;
        if (before is null && after is null)
        {
            _waiting.Remove(earlier);
            return;
        }

        if (before is not null && after is not null && TreeCopy.IsRecreated(before, after))
        {
            earlier.Value = new(TreeChangeKind.Deleted, change.Path, before, null);
            _latest[change.Path] = _waiting.AddLast(new TreeChange(TreeChangeKind.Created, change.Path, null, after));
            return;
        }

        TreeChangeKind kind = before is null ? TreeChangeKind.Created : after is null ? TreeChangeKind.Deleted : TreeChangeKind.Updated;
        earlier.Value = new(kind, change.Path, before, after);
        _latest[change.Path] = earlier;
    }
}
