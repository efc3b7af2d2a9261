using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Remembers the offset of one record per MiB of log, so that a reader need not scan a file from its beginning. The writer and the readers
/// both add offsets. An offset is only a hint, because a truncation can invalidate it. Thread-safe.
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

    /// <summary>Remembers a record's offset if the record crosses a MiB boundary.</summary>
    /// <param name="file">The first zxid of the record's log file.</param>
    /// <param name="end">The offset of the next record.</param>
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

    /// <summary>Returns the last indexed record in a log file whose zxid is at most <paramref name="zxid"/>, or null.</summary>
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
