using Coordination.Protocol;

namespace Coordination.Server.Tree;

internal readonly record struct LoadedTree(DataTree Tree, IReadOnlyList<PersistedSession> Sessions);

/// <summary>Builds a tree from a snapshot's batches of znodes (<see cref="SnapshotPart"/>), in file order.</summary>
internal sealed class TreeSnapshotLoader
{
    // The assumed size of a small znode, used to estimate the capacity to reserve from the file size.
    private const int SmallZnode = 128;
    private const int MaxReserved = 1 << 26;
    private const int PrefetchCount = 32;

    private readonly List<PersistedSession> _sessions;
    private readonly DataTree _tree;

    /// <summary>Reads the sessions and ACLs, which precede the znodes.</summary>
    /// <param name="records">The number of log transactions after the snapshot, used to reserve capacity for more znodes.</param>
    /// <exception cref="JuteFormatException">The content is not a valid snapshot.</exception>
    public TreeSnapshotLoader(SnapshotDecoder decoder, long records = 0)
    {
        _sessions = decoder.ReadSessions();
        _tree = DataTree.CreateEmpty((int)Math.Min((decoder.SizeHint / SmallZnode) + records, MaxReserved));
        decoder.ReadAcls(_tree.Acls);
    }

    /// <summary>Reads a snapshot's body (sessions, ACLs and znodes) from an input that is positioned after the file header.</summary>
    /// <exception cref="JuteFormatException">The content is not a valid snapshot.</exception>
    public static LoadedTree Load(ISnapshotInput input)
    {
        SnapshotDecoder decoder = new(input);
        TreeSnapshotLoader loader = new(decoder);
        SnapshotPart part = new();
        bool more;
        do
        {
            more = decoder.ReadZnodes(part);
            loader.Place(part);
            part.Clear();
        }
        while (more);
        return loader.Finish();
    }

    /// <summary>Inserts the znodes of a part into the tree.</summary>
    /// <exception cref="JuteFormatException">A znode appears twice or before its parent.</exception>
    public void Place(SnapshotPart part)
    {
        ReadOnlySpan<SnapshotZnode> znodes = part.Znodes;
        for (int i = 0; i < znodes.Length; i++)
        {
            if (i % PrefetchCount == 0)
                _tree.Prefetch(znodes.Slice(i, Math.Min(PrefetchCount, znodes.Length - i)));

            ref readonly SnapshotZnode znode = ref znodes[i];
            if (!_tree.Restore(part.PathOf(znode), znode, part.DataOf(znode)))
                throw SnapshotDecoder.Invalid($"znode '{part.PathOf(znode)}' appears twice or before its parent");
        }
    }

    /// <summary>Returns the tree after all parts have been inserted.</summary>
    /// <exception cref="JuteFormatException">The snapshot has no root znode.</exception>
    public LoadedTree Finish()
    {
        if (_tree.Count == 0)
            throw SnapshotDecoder.Invalid("the root znode is missing");

        _tree.Acls.RemoveUnused();
        return new LoadedTree(_tree, _sessions);
    }
}
