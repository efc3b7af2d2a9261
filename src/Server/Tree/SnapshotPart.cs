using Coordination.Protocol;
using Coordination.Server.Slabs;

namespace Coordination.Server.Tree;

/// <summary>A decoded snapshot znode. Its path and data are stored in the buffers of its <see cref="SnapshotPart"/>.</summary>
internal readonly record struct SnapshotZnode(
    Range Path, Range Data, bool HasData, long AclId, PersistedStat Stat, uint Digest, uint NameHash);

/// <summary>
/// A batch of decoded snapshot znodes that are not in a tree yet. Batches are reused, so loading allocates memory only for the znodes
/// themselves.
/// </summary>
internal sealed class SnapshotPart
{
    private const int Capacity = 512;

    // A part also counts as full at this many bytes, to limit memory when several parts are queued.
    private const int MaxBytes = 1 << 20;

    private readonly SnapshotZnode[] _znodes = new SnapshotZnode[Capacity];
    private char[] _paths = new char[Capacity * 16];
    private byte[] _data = new byte[Capacity * 128];
    private int _pathsEnd;
    private int _dataEnd;

    public int Count { get; private set; }

    public bool IsFull => Count == Capacity || _pathsEnd >= MaxBytes || _dataEnd >= MaxBytes;

    /// <summary>The znodes, in file order.</summary>
    public ReadOnlySpan<SnapshotZnode> Znodes => _znodes.AsSpan(0, Count);

    public ReadOnlySpan<char> PathOf(in SnapshotZnode znode) => _paths.AsSpan(znode.Path);

    public ReadOnlySpan<byte> DataOf(in SnapshotZnode znode) => _data.AsSpan(znode.Data);

    /// <summary>Returns a buffer of at least this length for the next path. <see cref="Add"/> commits it.</summary>
    public Span<char> GetPathBuffer(int length)
    {
        if (_paths.Length - _pathsEnd < length)
            Array.Resize(ref _paths, Math.Max(_paths.Length * 2, _pathsEnd + length));
        return _paths.AsSpan(_pathsEnd);
    }

    /// <summary>Copies the data of the next znode. <see cref="Add"/> commits it.</summary>
    public ReadOnlySpan<byte> KeepData(ReadOnlySpan<byte> data)
    {
        if (_data.Length - _dataEnd < data.Length)
        {
            byte[] larger = ByteArrays.Allocate(Math.Max(_data.Length * 2, _dataEnd + data.Length));
            _data.AsSpan(0, _dataEnd).CopyTo(larger);
            _data = larger;
        }

        data.CopyTo(_data.AsSpan(_dataEnd));
        return _data.AsSpan(_dataEnd, data.Length);
    }

    /// <summary>Adds a znode with the path and data from the last calls to <c>GetPathBuffer</c> and <c>KeepData</c>.</summary>
    public void Add(int pathLength, int dataLength, bool hasData, long aclId, in PersistedStat stat, uint digest)
    {
        ReadOnlySpan<char> path = _paths.AsSpan(_pathsEnd, pathLength);
        uint nameHash = SlabHash.Of(path[(path.LastIndexOf('/') + 1)..]);
        int pathsEnd = _pathsEnd + pathLength;
        int dataEnd = _dataEnd + dataLength;
        _znodes[Count++] = new SnapshotZnode(_pathsEnd..pathsEnd, _dataEnd..dataEnd, hasData, aclId, stat, digest, nameHash);
        (_pathsEnd, _dataEnd) = (pathsEnd, dataEnd);
    }

    /// <summary>Empties the part, and releases buffers that grew unusually large.</summary>
    public void Clear()
    {
        if (_paths.Length > 2 * MaxBytes)
            _paths = new char[Capacity * 16];
        if (_data.Length > 2 * MaxBytes)
            _data = new byte[Capacity * 128];
        Count = 0;
        _pathsEnd = 0;
        _dataEnd = 0;
    }
}
