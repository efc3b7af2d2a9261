using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>An in-memory tree of znodes, shared by any number of <see cref="FakeClient"/>s. It implements only what recipes need.</summary>
internal sealed class FakeTree
{
    private readonly Lock _gate = new();
    private readonly HashSet<long> _ended = [];
    private readonly SortedDictionary<string, Znode> _znodes = new(StringComparer.Ordinal) { ["/"] = new("/", default, default) };
    private TaskCompletionSource _changed = NewSignal();
    private long _zxid;
    private long _sessions = 0x1000;

    /// <summary>A task that completes at the next change to the tree.</summary>
    public Task Changed
    {
        get
        {
            lock (_gate)
                return _changed.Task;
        }
    }

    public long NewSession() => Interlocked.Increment(ref _sessions);

    public Znode? Find(ZnodePath path)
    {
        lock (_gate)
            return _znodes.GetValueOrDefault(path.Value);
    }

    public IReadOnlyList<string> Children(ZnodePath path)
    {
        lock (_gate)
        {
            return path.IsRoot || _znodes.ContainsKey(path.Value)
                ? [.. _znodes.Keys.Where(k => k != "/" && ZnodePath.ParentOf(k) == path.Value).Select(static k => new ZnodePath(k).Name)]
                : throw new ZnodeNotFoundException(path);
        }
    }

    /// <summary>Returns a consistent view of the children and the parent's stat, or null if the parent does not exist.</summary>
    public ZnodeChildren? List(ZnodePath path)
    {
        lock (_gate)
            return Find(path) is { } parent ? new(path, Children(path), parent.Stat) : null;
    }

    public IReadOnlyList<string> Ephemerals()
    {
        lock (_gate)
            return [.. _znodes.Where(static pair => pair.Value.Stat.EphemeralOwner != 0).Select(static pair => pair.Key)];
    }

    public IReadOnlyDictionary<string, Znode> Subtree(ZnodePath root)
    {
        lock (_gate)
            return _znodes.Where(pair => pair.Value.Path.IsAtOrBelow(root)).ToDictionary(StringComparer.Ordinal);
    }

    public Znode Create(ZnodePath path, ReadOnlyMemory<byte> data, CreateOptions options, long session)
    {
        lock (_gate)
        {
            // Reject the create as a real server does, because an ephemeral znode of an ended session would never be deleted.
            if (_ended.Contains(session))
                throw new SessionLostException("The session has ended.", path);

            ZnodePath parentPath = path.Parent;
            if (!_znodes.TryGetValue(parentPath.Value, out Znode? parent))
            {
                if (!options.CreateParents && !options.PersistentParents)
                    throw new ZnodeNotFoundException(parentPath);
                CreateOptions forParent = options.PersistentParents
                    ? new() { PersistentParents = true }
                    : new() { Kind = CreateKind.Container, CreateParents = true };
                parent = Create(parentPath, default, forParent, session);
            }

            if (options.Kind is CreateKind.EphemeralSequential or CreateKind.PersistentSequential)
                path = $"{path}{parent.Stat.Cversion:D10}";
            if (_znodes.ContainsKey(path.Value))
                throw new ZnodeExistsException(path);

            long owner = options.Kind is CreateKind.Ephemeral or CreateKind.EphemeralSequential ? session : 0;
            _zxid++;
            var znode = new Znode(path, data.ToArray(), new ZnodeStat { Czxid = _zxid, Mzxid = _zxid, Pzxid = _zxid, EphemeralOwner = owner, DataLength = data.Length });
            _znodes[path.Value] = znode;
            ZnodeStat stat = parent.Stat;
            _znodes[parentPath.Value] = parent with { Stat = stat with { Cversion = stat.Cversion + 1, NumChildren = stat.NumChildren + 1, Pzxid = _zxid } };
            Signal();
            return znode;
        }
    }

    public ZnodeStat Set(ZnodePath path, ReadOnlyMemory<byte> data, int? version)
    {
        lock (_gate)
        {
            Znode znode = _znodes.GetValueOrDefault(path.Value) ?? throw new ZnodeNotFoundException(path);
            if (version is { } expected && expected != znode.Stat.Version)
                throw new VersionMismatchException(path);
            znode = znode with { Data = data.ToArray(), Stat = znode.Stat with { Mzxid = ++_zxid, Version = znode.Stat.Version + 1 } };
            _znodes[path.Value] = znode;
            Signal();
            return znode.Stat;
        }
    }

    public bool Delete(ZnodePath path, long? czxid = null)
    {
        lock (_gate)
        {
            bool existed = (czxid is null || czxid == Find(path)?.Stat.Czxid) && _znodes.Remove(path.Value);
            if (existed)
            {
                _zxid++;
                if (_znodes.TryGetValue(path.Parent.Value, out Znode? parent))
                    _znodes[path.Parent.Value] = parent with { Stat = parent.Stat with { NumChildren = parent.Stat.NumChildren - 1, Pzxid = _zxid } };
                Signal();
            }

            return existed;
        }
    }

    /// <summary>Runs several operations atomically, as a server runs a transaction.</summary>
    public T AtOnce<T>(Func<T> work)
    {
        lock (_gate)
            return work();
    }

    /// <summary>Expires a session and deletes its ephemeral znodes.</summary>
    public void End(long session)
    {
        string[] owned;
        lock (_gate)
        {
            _ended.Add(session);
            owned = [.. _znodes.Where(pair => pair.Value.Stat.EphemeralOwner == session).Select(static pair => pair.Key)];
        }

        foreach (string path in owned)
            Delete(path);
    }

    /// <summary>Restores an earlier state of a znode and rewinds the zxid, as restoring the servers from a backup does.</summary>
    public void Restore(Znode znode)
    {
        lock (_gate)
        {
            _znodes[znode.Path.Value] = znode;
            _zxid = znode.Stat.Mzxid;
            Signal();
        }
    }

    /// <summary>Sets the sequence number of a parent's next sequential child.</summary>
    public void SetSequence(ZnodePath path, int next)
    {
        lock (_gate)
        {
            Znode znode = _znodes[path.Value];
            _znodes[path.Value] = znode with { Stat = znode.Stat with { Cversion = next } };
        }
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void Signal()
    {
        _changed.TrySetResult();
        _changed = NewSignal();
    }
}
