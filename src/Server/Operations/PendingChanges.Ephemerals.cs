using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Tracks the size of the paths that each session's closeSession transaction will list. Apache cannot read back a transaction that is
/// longer than a frame, and would fail at every start. An ephemeral create that would exceed the limit is therefore rejected.
/// </summary>
internal sealed partial class PendingChanges
{
    private readonly Dictionary<long, long> _ephemeralBytes = [];
    private readonly List<(long Owner, long Size)> _undoBytes = [];

    /// <summary>The limit on the encoded size of one session's ephemeral paths, in bytes.</summary>
    public long MaxEphemeralBytes { get; init; } = long.MaxValue;

    /// <summary>Whether the session can own another ephemeral znode with this path.</summary>
    public bool HasRoomForEphemeral(long session, string path) =>
        _ephemeralBytes.GetValueOrDefault(session) + EntryRoom.SizeOf(path) <= MaxEphemeralBytes;

    /// <summary>Counts the ephemerals that are already in the tree. The order of the sessions does not affect the result.</summary>
    private void CountEphemerals()
    {
        foreach (long session in _tree.Indexes.SessionsWithEphemerals())
        {
            foreach (Znode znode in _tree.Indexes.EphemeralsOf(session))
                AddEphemeralBytes(session, EntryRoom.SizeOf(znode.Path));
        }
    }

    private void AddEphemeralBytes(long owner, long size)
    {
        long total = _ephemeralBytes.GetValueOrDefault(owner) + size;
        if (total > 0)
            _ephemeralBytes[owner] = total;
        else
            _ephemeralBytes.Remove(owner);
        if (_inMulti)
            _undoBytes.Add((owner, size));
    }
}
