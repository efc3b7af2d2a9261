using System.Collections;
using System.Collections.Immutable;

namespace Coordination.Recipes;

/// <summary>An immutable list that records its last change, so that a consumer can apply that change instead of rebuilding.</summary>
/// <param name="source">A token shared by all snapshots from one builder. It relates them without keeping earlier ones alive.</param>
/// <param name="version">The number of changes that the builder had applied when it took this snapshot.</param>
/// <param name="lastChange">The item that the builder's latest change removed, and the item that it added.</param>
internal sealed class SnapshotList<T>(ImmutableList<T> items, object source, long version, (T? Removed, T? Added) lastChange)
    : IReadOnlyList<T>
    where T : class
{
    private readonly object _source = source;
    private readonly long _version = version;
    private readonly (T? Removed, T? Added) _lastChange = lastChange;

    public int Count => items.Count;

    public T this[int index] => items[index];

    /// <summary>Finds the difference between two lists without comparing their items.</summary>
    /// <returns>
    /// The item that was removed and the item that was added; an update has both. Null unless both lists are snapshots from the same
    /// builder and at most one change apart.
    /// </returns>
    public static (T? Removed, T? Added)? Difference(IReadOnlyList<T>? earlier, IReadOnlyList<T> later)
    {
        if (earlier is not SnapshotList<T> from || later is not SnapshotList<T> to || from._source != to._source)
            return null;
        if (to._version == from._version)
            return (null, null);
        return to._version == from._version + 1 ? to._lastChange : null;
    }

    public IEnumerator<T> GetEnumerator() => items.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

/// <summary>Keeps items in ordinal order of their IDs. A change and a snapshot each take logarithmic time and memory.</summary>
internal sealed class SnapshotListBuilder<T>(Func<T, string> idOf)
    where T : class
{
    private readonly Comparer<T> _order = Comparer<T>.Create((x, y) => string.CompareOrdinal(idOf(x), idOf(y)));
    private readonly Dictionary<string, T> _byId = new(StringComparer.Ordinal);
    private readonly ImmutableList<T>.Builder _items = ImmutableList.CreateBuilder<T>();
    private readonly object _series = new();
    private long _version;
    private (T? Removed, T? Added) _lastChange;

    /// <summary>Adds or replaces the item with an ID, or removes it if <paramref name="item"/> is null.</summary>
    public void Set(string id, T? item)
    {
        _byId.Remove(id, out T? removed);
        if ((item ?? removed) is not { } either)
            return;

        int index = _items.BinarySearch(either, _order);
        if (item is null)
            _items.RemoveAt(index);
        else if (removed is null)
            _items.Insert(~index, item);
        else
            _items[index] = item;

        if (item is not null)
            _byId.Add(id, item);
        _version++;
        _lastChange = (removed, item);
    }

    public SnapshotList<T> ToSnapshot() => new(_items.ToImmutable(), _series, _version, _lastChange);
}
