using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Tree;
using Coordination.Simulation.Clients;

namespace Coordination.Simulation.Rules;

/// <summary>
/// A deliberately simple reference implementation of the tree. It keeps every state of every znode, and can roll back a transaction.
/// </summary>
internal sealed class ModelTree
{
    private readonly Dictionary<string, ModelHistory> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<long, SortedSet<string>> _ephemerals = [];
    private readonly List<(long Zxid, string Path, NodeChange Change)> _changes = [];
    private readonly Stack<(string Path, ModelNode? Replaced)> _undo = new();

    private readonly int _maxEphemeralBytes;
    private readonly Probes _probes;

    public ModelTree(RareFeatures besides, Probes probes)
    {
        History("/").Set(ModelNode.Absent with { Exists = true });
        _probes = probes;
        _maxEphemeralBytes = besides.MaxEphemeralBytes;
        if (!besides.HasQuotas)
            return;
        History(ModelQuotas.Root).Set(ModelNode.Absent with { Exists = true });
        Quotas = new ModelQuotas(this, probes);
    }

    public ModelQuotas? Quotas { get; }

    /// <summary>The memory used by the znodes that clients have created, excluding their ACLs.</summary>
    public long MemoryBytes { get; private set; }

    /// <summary>All paths that ever existed.</summary>
    public IEnumerable<string> Paths => _nodes.Keys;

    public ModelHistory History(string path)
    {
        if (!_nodes.TryGetValue(path, out ModelHistory? history))
            _nodes.Add(path, history = new ModelHistory());
        return history;
    }

    /// <summary>The znode changes with a zxid above <paramref name="after"/> and at most <paramref name="upTo"/>.</summary>
    public IEnumerable<(long Zxid, string Path, NodeChange Change)> ChangesBetween(long after, long upTo)
    {
        int at = _changes.Count;
        while (at > 0 && _changes[at - 1].Zxid > after)
            at--;
        for (; at < _changes.Count && _changes[at].Zxid <= upTo; at++)
            yield return _changes[at];
    }

    public void Begin() => _undo.Clear();

    /// <summary>Reverts the changes since <see cref="Begin"/>.</summary>
    public void RollBack()
    {
        while (_undo.TryPop(out (string Path, ModelNode? Replaced) change))
        {
            ModelHistory history = History(change.Path);
            Unindex(change.Path, history.Present);
            history.Undo(change.Replaced);
            _changes.RemoveAt(_changes.Count - 1);
            Index(change.Path, history.Present);
        }
    }

    public string[] EphemeralsOf(long session) => _ephemerals.TryGetValue(session, out SortedSet<string>? paths) ? [.. paths] : [];

    public Outcome Create(long zxid, long time, long session, string path, byte[]? data, CreateMode mode, int part)
    {
        string parentPath = ParentOf(path);
        ModelNode parent = History(parentPath).Present;
        if (!parent.Exists)
            return new Outcome(ErrorCode.NoNode);
        if (mode is CreateMode.PersistentSequential or CreateMode.EphemeralSequential or CreateMode.PersistentSequentialWithTtl)
            path += parent.Creations.ToString("D10", CultureInfo.InvariantCulture);
        ModelHistory history = History(path);
        if (history.Present.Exists)
            return new Outcome(ErrorCode.NodeExists);
        if (parent.Stat.EphemeralOwner != 0)
            return new Outcome(ErrorCode.NoChildrenForEphemerals);

        bool isEphemeral = mode is CreateMode.Ephemeral or CreateMode.EphemeralSequential;
        if (isEphemeral && !FitsInCloseTransaction(session, path))
            return new Outcome(ErrorCode.BadArguments);
        if (Quotas?.Refuses(part, path, 1, data?.Length ?? 0) == true)
            return new Outcome(ErrorCode.QuotaExceeded);
        ModelNode created = new()
        {
            Zxid = zxid,
            Change = NodeChange.Created,
            Exists = true,
            Data = data,
            MayExpire = mode is CreateMode.Container or CreateMode.PersistentWithTtl or CreateMode.PersistentSequentialWithTtl,
            Stat = new ZnodeStat(zxid, zxid, time, time, 0, 0, 0, isEphemeral ? session : 0, 0, 0, zxid),
        };
        Set(path, created);
        SetChildren(parentPath, parent, zxid, Insert(parent.Children, NameOf(path)), parent.Creations + 1);
        return new Outcome(ErrorCode.Ok, path, created.WireStat);
    }

    public Outcome Delete(long zxid, string path, int version)
    {
        ModelNode node = History(path).Present;
        if (!node.Exists)
            return new Outcome(ErrorCode.NoNode);
        if (version != -1 && version != node.Stat.Version)
            return new Outcome(ErrorCode.BadVersion);
        if (node.Children.Length > 0)
            return new Outcome(ErrorCode.NotEmpty);

        Set(path, ModelNode.Absent with { Zxid = zxid, Change = NodeChange.Deleted, IsHidden = node.IsHidden });
        string parentPath = ParentOf(path);
        ModelNode parent = History(parentPath).Present;
        string name = NameOf(path);
        SetChildren(parentPath, parent, zxid, Array.FindAll(parent.Children, child => child != name), parent.Creations);
        return new Outcome(ErrorCode.Ok);
    }

    public Outcome SetData(long zxid, long time, string path, byte[]? data, int version, int part)
    {
        ModelNode node = History(path).Present;
        if (!node.Exists)
            return new Outcome(ErrorCode.NoNode);
        if (Quotas?.Refuses(part, path, 0, (data?.Length ?? 0) - (node.Data?.Length ?? 0)) == true)
            return new Outcome(ErrorCode.QuotaExceeded);
        if (version != -1 && version != node.Stat.Version)
            return new Outcome(ErrorCode.BadVersion);

        ModelNode changed = node with
        {
            Zxid = zxid,
            Change = NodeChange.DataChanged,
            Data = data,
            Stat = node.Stat with { Mzxid = zxid, Mtime = time, Version = node.Stat.Version + 1 },
        };
        Set(path, changed);
        return new Outcome(ErrorCode.Ok, null, changed.WireStat);
    }

    public Outcome SetAcl(long zxid, string path, int version, bool hides)
    {
        ModelNode node = History(path).Present;
        if (!node.Exists)
            return new Outcome(ErrorCode.NoNode);
        if (version != -1 && version != node.Stat.Aversion)
            return new Outcome(ErrorCode.BadVersion);

        ModelNode changed = node with
        {
            Zxid = zxid,
            Change = NodeChange.None,
            IsHidden = hides,
            Stat = node.Stat with { Aversion = node.Stat.Aversion + 1 },
        };
        Set(path, changed);
        return new Outcome(ErrorCode.Ok, null, changed.WireStat);
    }

    /// <summary>Replaces the data of a server-maintained znode. Its version and time do not change, and no watch fires.</summary>
    public void Overwrite(long zxid, string path, byte[] data) =>
        Set(path, History(path).Present with { Zxid = zxid, Change = NodeChange.None, Data = data });

    public Outcome Check(string path, int version)
    {
        ModelNode node = History(path).Present;
        if (!node.Exists)
            return new Outcome(ErrorCode.NoNode);
        if (node.IsHidden)
            return new Outcome(ErrorCode.NoAuth);
        return new Outcome(version != -1 && version != node.Stat.Version ? ErrorCode.BadVersion : ErrorCode.Ok);
    }

    public static string ParentOf(string path) => path.LastIndexOf('/') is > 0 and var slash ? path[..slash] : "/";

    private static long MemoryOf(string path, ModelNode state) => state.Exists ? DataTree.MemoryOf(path, state.Data?.Length ?? 0) : 0;

    private static string NameOf(string path) => path[(path.LastIndexOf('/') + 1)..];

    private static string[] Insert(string[] children, string name)
    {
        int at = Array.BinarySearch(children, name, StringComparer.Ordinal);
        string[] more = new string[children.Length + 1];
        at = ~at;
        children.AsSpan(0, at).CopyTo(more);
        more[at] = name;
        children.AsSpan(at).CopyTo(more.AsSpan(at + 1));
        return more;
    }

    private void SetChildren(string path, ModelNode parent, long zxid, string[] children, int creations) => Set(path, parent with
    {
        Zxid = zxid,
        Change = NodeChange.ChildrenChanged,
        Children = children,
        Creations = creations,
        Stat = parent.Stat with { Pzxid = zxid },
    });

    private void Set(string path, ModelNode state)
    {
        ModelHistory history = History(path);
        Unindex(path, history.Present);
        _changes.Add((state.Zxid, path, state.Change));
        _undo.Push((path, history.Set(state)));
        Index(path, state);
    }

    /// <summary>
    /// Whether the session's close transaction, which lists all its ephemerals, stays within the size limit with one more path.
    /// </summary>
    private bool FitsInCloseTransaction(long session, string path)
    {
        // Skip the calculation for the default limit, which no run comes close to.
        if (_maxEphemeralBytes == RareFeatures.None.MaxEphemeralBytes
            || EphemeralsOf(session).Append(path).Sum(static owned => sizeof(int) + owned.Length) <= _maxEphemeralBytes)
            return true;
        _probes.Hit("scenario-session-full");
        return false;
    }

    private void Index(string path, ModelNode state)
    {
        Quotas?.Count(path, state, 1);
        MemoryBytes += MemoryOf(path, state);
        if (!state.Exists || state.Stat.EphemeralOwner == 0)
            return;
        if (!_ephemerals.TryGetValue(state.Stat.EphemeralOwner, out SortedSet<string>? paths))
            _ephemerals.Add(state.Stat.EphemeralOwner, paths = new SortedSet<string>(StringComparer.Ordinal));
        paths.Add(path);
    }

    private void Unindex(string path, ModelNode state)
    {
        Quotas?.Count(path, state, -1);
        MemoryBytes -= MemoryOf(path, state);
        if (state.Exists && state.Stat.EphemeralOwner != 0)
            _ephemerals[state.Stat.EphemeralOwner].Remove(path);
    }
}
