namespace Coordination.Simulation.Disk;

/// <summary>A simulated file. Tracks the content that reads see, the durable content and the dirty sectors.</summary>
internal sealed class SimulatedFile
{
    private const int Sector = 512;
    private const int SectorsOfPage = PagedBytes.PageSize / Sector;
    private readonly List<int> _dirty = [];
    private readonly List<int> _sizes = [];
    private readonly PagedBytes _durable;
    private readonly PagedBytes _content;

    // False after a failed fsync, which leaves readable data that is neither dirty nor durable.
    private bool _differsOnlyWhereDirty = true;

    public SimulatedFile(byte[] durable)
        : this(new PagedBytes(durable))
    {
    }

    private SimulatedFile(PagedBytes durable)
    {
        _durable = durable;
        _content = durable.Copy();
    }

    public int Length => _content.Length;

    /// <summary>The content that reads see, including unsynced writes.</summary>
    public PagedBytes Content => _content;

    public PagedBytes Durable => _durable;

    /// <summary>Whether a power loss could lose written data. An unsynced truncation alone does not make this true.</summary>
    public bool HasPending => _dirty.Count > 0 || _durable.Length < _content.Length;

    public void Write(ReadOnlySpan<byte> bytes, int offset)
    {
        if (offset + bytes.Length > _content.Length)
            SetLength(offset + bytes.Length);
        _content.Write(bytes, offset);
        for (int sector = offset / Sector; sector * Sector < offset + bytes.Length; sector++)
        {
            if (_dirty.Count == 0 || _dirty[^1] != sector)
                _dirty.Add(sector);
        }
    }

    public void SetLength(int length)
    {
        _content.SetLength(length);
        _sizes.Add(length);
    }

    /// <summary>Writes a range back to the disk without an fsync. Size changes stay pending, and no error is reported.</summary>
    public void MakeLikely(int offset, int length)
    {
        int end = Math.Min(offset + length, _content.Length);
        if (end > _durable.Length)
            _durable.SetLength(end);
        _durable.CopyFrom(_content, offset, end);
    }

    public void MakeDurable()
    {
        // Apply the shortest length first: a truncation followed by an extension zeroes data without marking its sectors dirty.
        int shortest = _durable.Length;
        foreach (int size in _sizes)
            shortest = Math.Min(shortest, size);
        _durable.SetLength(shortest);
        _durable.SetLength(_content.Length);
        foreach (int sector in _dirty)
        {
            int from = sector * Sector;
            int to = Math.Min(from + Sector, _content.Length);
            if (from >= to)
                continue;

            // Share a full or new page with the durable content instead of copying it, because it is rarely written again.
            int page = sector / SectorsOfPage;
            if (_differsOnlyWhereDirty && (sector % SectorsOfPage == SectorsOfPage - 1 || _durable.IsBlank(page)))
                _durable.Share(_content, page);
            else
                _durable.CopyFrom(_content, from, to);
        }

        _dirty.Clear();
        _sizes.Clear();
    }

    /// <summary>Simulates a failed fsync: dirty sectors are marked clean, so their data stays readable but never becomes durable.</summary>
    public void DropPending()
    {
        _differsOnlyWhereDirty = false;
        _dirty.Clear();
        _sizes.Clear();
    }

    public SimulatedFile AfterCrash(Random random, double survival)
    {
        int size = _durable.Length;
        foreach (int pending in _sizes)
        {
            if (random.NextDouble() < survival)
                size = pending;
        }

        PagedBytes content = _durable.Copy();
        content.SetLength(size);
        foreach (int sector in _dirty)
        {
            int from = sector * Sector;
            int to = Math.Min(Math.Min(from + Sector, size), _content.Length);
            if (from < to && random.NextDouble() < survival)
                content.CopyFrom(_content, from, to);
        }

        return new SimulatedFile(content);
    }
}
