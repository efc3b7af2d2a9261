using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>
/// Keeps the newest entries in memory while a log is read from its start. When the newer of two batches is full, the older one is cleared
/// and reused. No entry is ever moved, and the kept entries fill at least about half of the size limit.
/// </summary>
internal sealed class RecentEntries
{
    private readonly int _half;
    private LogBatch _older = new();
    private LogBatch _newer = new();

    /// <summary>Creates an empty instance.</summary>
    /// <param name="start">The zxid before the log's first entry.</param>
    /// <param name="maxBytes">The size limit, which a single large entry can exceed.</param>
    public RecentEntries(Zxid start, int maxBytes)
    {
        _half = maxBytes / 2;
        Before = Last = start;
    }

    /// <summary>The zxid before the first kept entry.</summary>
    public Zxid Before { get; private set; }

    public Zxid Last { get; private set; }

    public IEnumerable<LogBatch> Batches => [_older, _newer];

    public void Add(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (_newer.Bytes.Length > 0 && _newer.Bytes.Length + entry.Length > _half)
        {
            if (_older.Entries.Count > 0)
                Before = _older.Entries[^1].Zxid;
            (_older, _newer) = (_newer, _older);
            _newer.Clear();
        }

        _newer.Add(zxid, entry);
        Last = zxid;
    }

    /// <summary>Releases the memory after the entries have been copied.</summary>
    public void Release()
    {
        _older.Bytes.Dispose();
        _newer.Bytes.Dispose();
        (_older, _newer) = (new LogBatch(), new LogBatch());
        Before = Last;
    }
}
