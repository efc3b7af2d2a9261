using Coordination.Protocol;

namespace Coordination.Server.Tree;

/// <summary>A session as stored in a snapshot, with its initial timeout.</summary>
internal readonly record struct PersistedSession(long Id, int TimeoutMilliseconds);

/// <summary>
/// Serializes the tree as of one zxid, in slices, while the tree keeps changing. Parents come first, and siblings are in creation order. If
/// a znode is changed or deleted before it is written, a copy of its old state (an image) is saved. Deleted znodes are written last, in
/// reverse order of deletion, so that each still comes after its parent. Znodes created after the start are skipped. The output is the body
/// of an Apache snapshot, without the file header and checksums.
/// </summary>
internal sealed class TreeSnapshot
{
    // The cost of visiting one znode, expressed in bytes written. It ends a slice that skips many znodes and so writes little.
    private const int CostOfStep = 16;

    private readonly DataTree _tree;
    private readonly ZnodeStore _store;
    private readonly int _number;
    private readonly PersistedSession[] _sessions;
    private readonly KeyValuePair<long, Acl[]>[] _acls;
    private readonly Dictionary<int, ZnodeImage> _changed = [];
    private readonly List<(byte[] Path, ZnodeImage Image)> _deleted = [];
    private readonly SnapshotPath _path;
    private int _next;
    private int _written;
    private Stage _stage;

    /// <param name="number">
    /// A number that no earlier snapshot used. Znodes marked with it are already written or too new to include.
    /// </param>
    /// <param name="zxid">The last transaction that the snapshot includes.</param>
    internal TreeSnapshot(DataTree tree, ZnodeStore store, int number, Zxid zxid, PersistedSession[] sessions)
    {
        _tree = tree;
        _store = store;
        _number = number;
        _path = new SnapshotPath(store);
        Zxid = zxid;
        Digest = tree.Digest;
        _sessions = sessions;
        _acls = tree.Acls.Entries();
        _next = store.Root;
    }

    private enum Stage
    {
        Sessions,
        Acls,
        Living,
        Deleted,
        Complete,
    }

    /// <summary>The last transaction that the snapshot includes.</summary>
    public Zxid Zxid { get; }

    /// <summary>The tree digest as of <see cref="Zxid"/>.</summary>
    public ulong Digest { get; }

    /// <summary>The number of saved copies of znodes that were changed or deleted before they were written.</summary>
    public int ImageCount => _changed.Count + _deleted.Count;

    /// <summary>The memory that those copies use.</summary>
    public long ImageBytes { get; private set; }

    /// <summary>Whether the snapshot has ended incomplete because of <see cref="Overflow"/>. Its owner must discard the output.</summary>
    public bool HasOverflowed { get; private set; }

    /// <summary>Appends about <paramref name="targetBytes"/> bytes, exceeding that by at most one session, ACL or znode.</summary>
    /// <returns>False if the snapshot is now complete. This final call may still have written bytes.</returns>
    public bool WriteSlice(FrameBuffer output, int targetBytes)
    {
        if (HasOverflowed)
            throw new InvalidOperationException("A snapshot cannot continue without its saved copies of znodes.");

        int end = output.Length + targetBytes;
        for (int steps = targetBytes / CostOfStep; steps >= 0 && _stage != Stage.Complete && output.Length < end; steps--)
            WriteNext(output);
        return _stage != Stage.Complete;
    }

    /// <summary>Ends an incomplete snapshot and releases its saved copies of znodes.</summary>
    public void Abandon() => Complete();

    /// <summary>Abandons the snapshot for its owner, because its saved copies of znodes do not fit in memory.</summary>
    public void Overflow()
    {
        HasOverflowed = true;
        Abandon();
    }

    /// <summary>Saves a copy of a znode that is about to change, if the snapshot has yet to write it.</summary>
    internal void KeepImage(int slot)
    {
        if (!IsPending(slot) || _changed.ContainsKey(slot))
            return;

        var image = ZnodeImage.Of(_store, slot);
        _changed.Add(slot, image);
        ImageBytes += image.MemoryBytes;
    }

    /// <summary>Saves a copy of a childless znode that is about to be deleted, if the snapshot has yet to write it.</summary>
    internal void KeepDeleted(int slot)
    {
        if (IsPending(slot))
        {
            var path = new byte[_store.PathSizeOf(slot)];
            _store.WritePath(slot, path);
            ZnodeImage image = TakeImage(slot);
            _deleted.Add((path, image));
            ImageBytes += path.Length + image.MemoryBytes;
        }

        if (slot == _next)
            _next = _store.FollowingWithoutChildren(slot, _store.Root);
    }

    private bool IsPending(int slot) => _stage < Stage.Deleted && _store[slot].SnapshotNumber != _number;

    /// <summary>Returns the state of a znode at the start of the snapshot, and releases its saved copy.</summary>
    private ZnodeImage TakeImage(int slot)
    {
        if (!_changed.Remove(slot, out ZnodeImage image))
            return ZnodeImage.Of(_store, slot);

        ImageBytes -= image.MemoryBytes;
        return image;
    }

    private void WriteNext(FrameBuffer output)
    {
        var writer = new JuteWriter(output);
        switch (_stage)
        {
            case Stage.Sessions:
                WriteSession(ref writer);
                break;
            case Stage.Acls:
                WriteAcl(ref writer);
                break;
            case Stage.Living:
                WriteLiveZnode(ref writer);
                break;
            case Stage.Deleted:
                WriteDeleted(ref writer);
                break;
        }

        writer.Flush();
    }

    private void WriteSession(ref JuteWriter writer)
    {
        if (_written == 0)
            writer.WriteInt32(_sessions.Length);
        if (_written < _sessions.Length)
        {
            writer.WriteInt64(_sessions[_written].Id);
            writer.WriteInt32(_sessions[_written].TimeoutMilliseconds);
        }

        Step(_sessions.Length, Stage.Acls);
    }

    private void WriteAcl(ref JuteWriter writer)
    {
        if (_written == 0)
            writer.WriteInt32(_acls.Length);
        if (_written < _acls.Length)
        {
            writer.WriteInt64(_acls[_written].Key);
            writer.WriteAcls(_acls[_written].Value);
        }

        Step(_acls.Length, Stage.Living);
    }

    private void Step(int count, Stage following)
    {
        if (++_written < count)
            return;

        _written = 0;
        _stage = following;
    }

    private void WriteLiveZnode(ref JuteWriter writer)
    {
        if (_next == 0)
        {
            _stage = Stage.Deleted;
            return;
        }

        int slot = _next;
        _next = _store.Following(slot);
        if (!IsPending(slot))
            return;

        _store[slot].SnapshotNumber = _number;
        writer.WriteBuffer(_path.Of(slot));
        TakeImage(slot).Write(ref writer);
    }

    private void WriteDeleted(ref JuteWriter writer)
    {
        if (_deleted.Count > 0)
        {
            (byte[] path, ZnodeImage image) = _deleted[^1];
            _deleted.RemoveAt(_deleted.Count - 1);
            ImageBytes -= path.Length + image.MemoryBytes;
            writer.WriteBuffer((ReadOnlySpan<byte>)path);
            image.Write(ref writer);
            return;
        }

        writer.WriteString("/");
        Complete();
    }

    private void Complete()
    {
        _stage = Stage.Complete;
        _next = 0;
        _changed.Clear();
        _deleted.Clear();
        ImageBytes = 0;
        _tree.EndSnapshot(this);
    }
}
