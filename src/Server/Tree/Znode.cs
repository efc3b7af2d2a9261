using Coordination.Protocol;

namespace Coordination.Server.Tree;

/// <summary>
/// A handle to a committed znode in the tree's store. It always shows the current state, and is invalid once the znode is deleted. Only
/// <see cref="DataTree"/> modifies znodes.
/// </summary>
internal readonly record struct Znode
{
    private readonly ZnodeStore _store;

    internal Znode(ZnodeStore store, int slot)
    {
        _store = store;
        Slot = slot;
    }

    /// <summary>The znode's slot in the store, which is reused after the znode is deleted.</summary>
    internal int Slot { get; }

    /// <summary>The full path, or empty for the root. Each call allocates a new string.</summary>
    public string Path => _store.PathOf(Slot);

    /// <summary>The size of the full path in UTF-8 bytes.</summary>
    public int PathSize => _store.PathSizeOf(Slot);

    /// <summary>The full path, with "/" instead of the empty string for the root.</summary>
    public string ClientPath => Slot == _store.Root ? "/" : Path;

    /// <summary>The last element of the path in UTF-8; empty for the root.</summary>
    public ReadOnlySpan<byte> Name => _store.NameOf(Slot);

    public ZnodeData Data => _store.DataOf(Slot);

    /// <summary>Key into <see cref="AclTable"/>.</summary>
    public long AclId => Record.AclId;

    public PersistedStat Stat => _store.StatOf(Slot);

    /// <summary>The znode's contribution to the tree digest.</summary>
    public uint Digest => Record.Digest;

    public int ChildCount => _store.ChildCountOf(Slot);

    public bool IsRoot => Slot == _store.Root;

    public Znode? Parent => At(Record.Parent);

    /// <summary>The earliest-created child, or null.</summary>
    public Znode? FirstChild => At(_store.FirstChildOf(Slot));

    /// <summary>The next sibling in creation order, or null.</summary>
    public Znode? NextSibling => At(Record.NextSibling);

    private ref ZnodeRecord Record => ref _store[Slot];

    /// <summary>The stat as clients see it.</summary>
    public ZnodeStat ToWireStat() => Stat.ToWire(Data.Length, ChildCount);

    /// <summary>Writes the full path in UTF-8 to a buffer of exactly <see cref="PathSize"/> bytes.</summary>
    public void WritePath(Span<byte> path) => _store.WritePath(Slot, path);

    public bool PathStartsWith(ReadOnlySpan<byte> start) => _store.PathStartsWith(Slot, start);

    /// <inheritdoc/>
    public override string ToString() => ClientPath;

    private Znode? At(int slot) => slot == 0 ? null : new Znode(_store, slot);
}
