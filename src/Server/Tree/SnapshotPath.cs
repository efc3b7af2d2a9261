namespace Coordination.Server.Tree;

/// <summary>Builds the paths of consecutive znodes. Caches the parent's path, because most share the previous znode's parent.</summary>
internal sealed class SnapshotPath(ZnodeStore store)
{
    private byte[] _path = new byte[256];
    private int _parent;
    private int _parentSize;

    /// <summary>
    /// Returns a znode's path, which is valid until the next call. Do not pass a znode created after the first call. Its parent may occupy
    /// the slot of a deleted znode whose path is still cached, which would give a wrong path.
    /// </summary>
    public ReadOnlySpan<byte> Of(int slot)
    {
        if (slot == store.Root)
            return [];

        ref ZnodeRecord znode = ref store[slot];
        if (znode.Parent != _parent)
            Enter(znode.Parent);

        ReadOnlySpan<byte> name = store.NameOf(slot);
        int size = _parentSize + 1 + name.Length;
        if (size > _path.Length)
            Array.Resize(ref _path, size * 2);
        _path[_parentSize] = (byte)'/';
        name.CopyTo(_path.AsSpan(_parentSize + 1));
        return _path.AsSpan(0, size);
    }

    private void Enter(int parent)
    {
        _parent = parent;
        _parentSize = store.PathSizeOf(parent);
        if (_parentSize > _path.Length)
            _path = new byte[_parentSize * 2];
        store.WritePath(parent, _path.AsSpan(0, _parentSize));
    }
}
