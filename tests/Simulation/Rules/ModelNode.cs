using Coordination.Protocol;

namespace Coordination.Simulation.Rules;

/// <summary>The changes that a transaction made to a znode.</summary>
[Flags]
internal enum NodeChange
{
    None = 0,
    Created = 1,
    Deleted = 2,
    DataChanged = 4,
    ChildrenChanged = 8,
}

/// <summary>Whether watchers are notified of a transaction's changes to a znode.</summary>
internal enum Visibility
{
    /// <summary>All watchers are notified.</summary>
    Open,

    /// <summary>No watcher is notified, because the ACL denies reads.</summary>
    Hidden,

    /// <summary>The transaction changed the znode several times, and watchers are notified of only some of the changes.</summary>
    Partly,
}

/// <summary>The state of a znode in the model after a transaction.</summary>
internal sealed record ModelNode
{
    public static readonly ModelNode Absent = new();

    private static readonly Acl[] Hidden = [new(Permissions.All & ~Permissions.Read, "world", "anyone")];

    /// <summary>The transaction that produced this state.</summary>
    public long Zxid { get; init; }

    /// <summary>The changes made by the transaction that produced this state.</summary>
    public NodeChange Change { get; init; }

    /// <summary>How many times the transaction that produced this state changed the znode.</summary>
    public int Times { get; init; } = 1;

    /// <summary>
    /// Whether the znode's ACL denies reads. For a deleted znode, this describes the ACL that it had when it was deleted.
    /// </summary>
    public bool IsHidden { get; init; }

    /// <summary>Whether watchers are notified of <see cref="Change"/>.</summary>
    public Visibility Visibility { get; init; }

    public bool Exists { get; init; }

    public byte[]? Data { get; init; }

    /// <summary>The stat without data length, child count and child version.</summary>
    public ZnodeStat Stat { get; init; }

    /// <summary>How many children were ever created.</summary>
    public int Creations { get; init; }

    /// <summary>The children's names, in ascending order.</summary>
    public string[] Children { get; init; } = [];

    /// <summary>Whether this is a container or TTL znode, which the server may delete.</summary>
    public bool MayExpire { get; init; }

    /// <summary>The ACL of a hidden or a readable znode.</summary>
    public static IReadOnlyList<Acl> AclOf(bool isHidden) => isHidden ? Hidden : Acl.Open;

    /// <summary>The stat as clients see it.</summary>
    public ZnodeStat WireStat => Stat with
    {
        Cversion = (2 * Creations) - Children.Length,
        DataLength = Data?.Length ?? 0,
        NumChildren = Children.Length,
    };
}

/// <summary>All states of one znode, in zxid order.</summary>
internal sealed class ModelHistory
{
    private readonly List<ModelNode> _states = [];

    public ModelNode Present => _states.Count > 0 ? _states[^1] : ModelNode.Absent;

    /// <summary>The znode's state after the transaction with the given zxid.</summary>
    public ModelNode At(long zxid)
    {
        int count = CountUpTo(zxid);
        return count > 0 ? _states[count - 1] : ModelNode.Absent;
    }

    /// <summary>The zxid of the first later transaction that made any of the given changes; 0 if there is none.</summary>
    public long FirstAfter(long zxid, NodeChange changes)
    {
        for (int i = CountUpTo(zxid); i < _states.Count; i++)
        {
            if ((_states[i].Change & changes) != NodeChange.None)
                return _states[i].Zxid;
        }

        return 0;
    }

    /// <summary>The zxids of the later transactions that changed the znode.</summary>
    public IEnumerable<long> ChangesAfter(long zxid) => _states.Skip(CountUpTo(zxid)).Select(static state => state.Zxid);

    /// <summary>The changes that a transaction made to the znode.</summary>
    public NodeChange ChangeAt(long zxid) => At(zxid) is { } state && state.Zxid == zxid ? state.Change : NodeChange.None;

    /// <summary>Records a new state. Several changes by one transaction merge into one state.</summary>
    /// <returns>The state that the same transaction had set earlier, to pass to <see cref="Undo"/>; null if there was none.</returns>
    public ModelNode? Set(ModelNode state)
    {
        Visibility visibility = state.IsHidden ? Visibility.Hidden : Visibility.Open;
        if (_states.Count > 0 && _states[^1].Zxid == state.Zxid)
        {
            ModelNode replaced = _states[^1];
            _states[^1] = state with
            {
                Change = replaced.Change | state.Change,
                Times = replaced.Times + 1,
                Visibility = replaced.Visibility == visibility ? visibility : Visibility.Partly,
            };
            return replaced;
        }

        _states.Add(state.Visibility == visibility ? state : state with { Visibility = visibility });
        return null;
    }

    /// <summary>Reverts the last change.</summary>
    public void Undo(ModelNode? replaced)
    {
        if (replaced is null)
            _states.RemoveAt(_states.Count - 1);
        else
            _states[^1] = replaced;
    }

    private int CountUpTo(long zxid)
    {
        // Search backwards, because most queries are for recent zxids.
        int count = _states.Count;
        while (count > 0 && _states[count - 1].Zxid > zxid)
            count--;
        return count;
    }
}
