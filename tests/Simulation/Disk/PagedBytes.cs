namespace Coordination.Simulation.Disk;

/// <summary>
/// A byte buffer with copy-on-write pages, so that large files need no large arrays and an fsync or crash copies little. Unwritten ranges
/// read as zeros and have no page.
/// </summary>
internal sealed class PagedBytes
{
    /// <summary>Pages are small, because most simulated files are small.</summary>
    public const int PageSize = 1024;

    private Page[] _pages = [];

    public PagedBytes()
    {
    }

    public PagedBytes(ReadOnlySpan<byte> bytes)
    {
        SetLength(bytes.Length);
        Write(bytes, 0);
    }

    private PagedBytes(Page[] pages, int length)
    {
        _pages = pages;
        Length = length;
    }

    public int Length { get; private set; }

    /// <summary>Truncates the buffer or extends it with zeros.</summary>
    public void SetLength(int length)
    {
        int count = PagesOf(length);
        if (length < Length)
        {
            _pages.AsSpan(count, PagesOf(Length) - count).Clear();
            int kept = length % PageSize;
            if (kept > 0 && _pages[count - 1].Bytes is not null)
                Own(count - 1).AsSpan(kept).Clear();
        }
        else if (count > _pages.Length)
        {
            Array.Resize(ref _pages, Math.Max(count, _pages.Length * 2));
        }

        Length = length;
    }

    /// <summary>Overwrites bytes within the current length.</summary>
    public void Write(ReadOnlySpan<byte> bytes, int offset)
    {
        while (!bytes.IsEmpty)
        {
            int at = offset % PageSize;
            int count = Math.Min(PageSize - at, bytes.Length);
            if (count == PageSize && !_pages[offset / PageSize].IsUnshared)
                _pages[offset / PageSize] = new Page { Bytes = bytes[..count].ToArray(), IsUnshared = true };
            else
                bytes[..count].CopyTo(Own(offset / PageSize).AsSpan(at));
            bytes = bytes[count..];
            offset += count;
        }
    }

    /// <summary>Reads bytes within the current length.</summary>
    public void Read(Span<byte> buffer, int offset)
    {
        while (!buffer.IsEmpty)
        {
            int at = offset % PageSize;
            int count = Math.Min(PageSize - at, buffer.Length);
            if (_pages[offset / PageSize].Bytes is { } page)
                page.AsSpan(at, count).CopyTo(buffer);
            else
                buffer[..count].Clear();
            buffer = buffer[count..];
            offset += count;
        }
    }

    /// <summary>Copies a range that lies within both buffers.</summary>
    public void CopyFrom(PagedBytes source, int from, int to)
    {
        while (from < to)
        {
            int page = from / PageSize;
            int end = Math.Min((page + 1) * PageSize, to);
            if (!ReferenceEquals(_pages[page].Bytes, source._pages[page].Bytes))
            {
                if (end - from == PageSize)
                    Share(source, page);
                else
                    source.Read(Own(page).AsSpan(from % PageSize, end - from), from);
            }

            from = end;
        }
    }

    public void Share(PagedBytes source, int page)
    {
        source._pages[page].IsUnshared = false;
        _pages[page] = source._pages[page];
    }

    /// <summary>Whether a page was never written.</summary>
    public bool IsBlank(int page) => _pages[page].Bytes is null;

    /// <summary>Returns a copy that shares each page until either buffer writes to it.</summary>
    public PagedBytes Copy()
    {
        for (int i = 0; i < _pages.Length; i++)
            _pages[i].IsUnshared = false;
        return new PagedBytes(_pages.AsSpan().ToArray(), Length);
    }

    public byte[] ToArray()
    {
        byte[] bytes = new byte[Length];
        Read(bytes, 0);
        return bytes;
    }

    private static int PagesOf(int length) => (length + PageSize - 1) / PageSize;

    private byte[] Own(int page)
    {
        ref Page known = ref _pages[page];
        if (known.Bytes is null)
            known.Bytes = new byte[PageSize];
        else if (!known.IsUnshared)
            known.Bytes = known.Bytes.AsSpan().ToArray();
        known.IsUnshared = true;
        return known.Bytes;
    }

    private struct Page
    {
        public byte[]? Bytes;

        /// <summary>Whether no other buffer uses the page, so that it can be changed in place.</summary>
        public bool IsUnshared;
    }
}
