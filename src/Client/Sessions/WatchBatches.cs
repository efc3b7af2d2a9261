using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The watch lists in a setWatches2 request.</summary>
internal enum WatchList
{
    /// <summary>One-shot watches on znodes that existed.</summary>
    Data,

    /// <summary>One-shot watches on znodes that did not exist.</summary>
    Exist,

    /// <summary>One-shot watches on children.</summary>
    Child,

    /// <summary>Persistent recursive watches.</summary>
    PersistentRecursive,
}

/// <summary>Splits the watches to restore into requests with about 128 KiB of paths each, well below a server's frame limit.</summary>
/// <param name="relativeZxid">The last zxid seen, repeated in every request.</param>
internal sealed class WatchBatches(long relativeZxid)
{
    /// <summary>The maximum total length of the paths in one request, in characters.</summary>
    public const int BatchLength = 128 * 1024;

    private readonly List<SetWatches2> _done = [];
    private List<string>[] _lists = NewLists();
    private int _length;

    public void Add(WatchList list, string path)
    {
        if (_length > 0 && _length + path.Length > BatchLength)
            EndBatch();
        _lists[(int)list].Add(path);
        _length += path.Length;
    }

    public IReadOnlyList<SetWatches2> Build()
    {
        if (_length > 0)
            EndBatch();
        return _done;
    }

    private static List<string>[] NewLists() => [[], [], [], []];

    private void EndBatch()
    {
        _done.Add(new(
            relativeZxid,
            _lists[(int)WatchList.Data],
            _lists[(int)WatchList.Exist],
            _lists[(int)WatchList.Child],
            [],
            _lists[(int)WatchList.PersistentRecursive]));
        _lists = NewLists();
        _length = 0;
    }
}
