namespace Coordination.Server.Tree;

/// <summary>
/// A set of znodes in insertion order, which must be deterministic because it affects transactions and replies. The links are stored in the
/// znodes, so a znode can be in only one set.
/// </summary>
internal sealed class ZnodeSet(ZnodeStore store)
{
    private int _first;
    private int _last;
    private int _cursor;

    public int Count { get; private set; }

    /// <summary>The oldest znode in the set, or null if it is empty.</summary>
    public Znode? First => _first == 0 ? null : new Znode(store, _first);

    /// <summary>The znode at the cursor, or null at the end.</summary>
    public Znode? AtCursor => _cursor == 0 ? null : new Znode(store, _cursor);

    /// <summary>Adds a znode that is in no set.</summary>
    public void Add(Znode znode)
    {
        store.LinkOwned(_last, znode.Slot);
        if (_first == 0)
            _first = znode.Slot;
        _last = znode.Slot;
        Count++;
    }

    /// <summary>Removes a znode that is in this set.</summary>
    public void Remove(Znode znode)
    {
        (int previous, int next) = store.UnlinkOwned(znode.Slot);
        if (previous == 0)
            _first = next;
        if (next == 0)
            _last = previous;
        if (_cursor == znode.Slot)
            _cursor = next;
        Count--;
    }

    public void Rewind() => _cursor = _first;

    /// <summary>Moves the cursor past <see cref="AtCursor"/>, which must not be null. The set may change between calls.</summary>
    public void Advance() => _cursor = store.NextOwnedOf(_cursor);

    /// <summary>Enumerates the set, which must not change meanwhile.</summary>
    public Enumerator GetEnumerator() => new(store, _first);

    internal struct Enumerator(ZnodeStore store, int first)
    {
        private int _current;

        public readonly Znode Current => new(store, _current);

        public bool MoveNext()
        {
            _current = _current == 0 ? first : store.NextOwnedOf(_current);
            return _current != 0;
        }
    }
}
