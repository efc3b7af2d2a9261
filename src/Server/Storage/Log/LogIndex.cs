using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Remembers where one record in each mebibyte of the log starts, so that a reader need not scan a file from its beginning. The writer and
/// the readers add the records that they pass. A position is only a hint, because a truncation can outdate it. Thread-safe.
/// </summary>
internal sealed class LogIndex
{
    private const int Spacing = 1 << 20;

    /// <summary>
    /// The most positions to keep, which is enough for a whole log file at the default <c>snapSizeLimitInKb</c>. The oldest are dropped
    /// first.
    /// </summary>
    private const int MaxPositions = 8192;

    private readonly Lock _gate = new();
    private readonly SortedList<Zxid, (Zxid File, long Offset)> _positions = [];

    /// <summary>Reports a record.</summary>
    /// <param name="file">The first transaction of the record's file.</param>
    /// <param name="offset">Where the record starts.</param>
    /// <param name="end">Where the next record starts.</param>
    public void Add(Zxid file, Zxid zxid, long offset, long end)
    {
        if (offset / Spacing == end / Spacing)
            return;

        lock (_gate)
        {
            _positions[zxid] = (file, offset);
            if (_positions.Count > MaxPositions)
                _positions.RemoveAt(0);
        }
    }

    /// <summary>Returns the last known record of a file at or before a transaction, or null.</summary>
    public (Zxid Zxid, long Offset)? Find(Zxid file, Zxid zxid)
    {
        lock (_gate)
        {
            for (int i = _positions.Count - 1; i >= 0 && _positions.GetKeyAtIndex(i) >= file; i--)
            {
                if (_positions.GetKeyAtIndex(i) <= zxid && _positions.GetValueAtIndex(i).File == file)
                    return (_positions.GetKeyAtIndex(i), _positions.GetValueAtIndex(i).Offset);
            }

            return null;
        }
    }
}
