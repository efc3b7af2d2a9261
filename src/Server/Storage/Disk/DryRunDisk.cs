namespace Coordination.Server.Storage;

/// <summary>Reads from a real disk but keeps every change in memory, so that the startup code can run without changing any file.</summary>
internal sealed class DryRunDisk(IDisk disk) : IDisk
{
    /// <summary>The files that were written, renamed or deleted, by full path. A null value marks a deleted file.</summary>
    private readonly Dictionary<string, Content?> _changed = new(StringComparer.Ordinal);
    private readonly HashSet<string> _created = new(StringComparer.Ordinal);

    public IDiskFile Open(string path, DiskOpenMode mode)
    {
        if (mode == DiskOpenMode.Read && !_changed.ContainsKey(Path.GetFullPath(path)))
            return disk.Open(path, mode);

        Content content = mode == DiskOpenMode.Create ? new Content(null, 0) : Find(path);
        _changed[Path.GetFullPath(path)] = content;
        return new Handle(path, content, content.Source is null ? null : disk.Open(content.Source, DiskOpenMode.Read));
    }

    public bool Exists(string path) => _changed.TryGetValue(Path.GetFullPath(path), out Content? content)
        ? content is not null
        : _created.Contains(path) || disk.Exists(path);

    public void CreateDirectory(string path)
    {
        if (!disk.Exists(path))
            _created.Add(path);
    }

    public IReadOnlyList<DiskEntry> List(string directory)
    {
        string full = Path.GetFullPath(directory);
        IEnumerable<DiskEntry> stored = _created.Contains(directory) ? [] : disk.List(directory);
        return
        [
            .. stored.Where(file => !_changed.ContainsKey(Path.Combine(full, file.Name))),
            .. _changed.Where(file => file.Value is not null && Path.GetDirectoryName(file.Key) == full)
                .Select(static file => new DiskEntry(Path.GetFileName(file.Key), file.Value!.Length)),
        ];
    }

    public void Rename(string from, string to)
    {
        _changed[Path.GetFullPath(to)] = Find(from);
        Delete(from);
    }

    public void Delete(string path) => _changed[Path.GetFullPath(path)] = null;

    public void SyncDirectory(string path)
    {
    }

    public DiskSpace Space(string directory) => disk.Space(directory);

    public IDisposable? TryLock(string path, string holder) => Open(path, DiskOpenMode.Create);

    private Content Find(string path)
    {
        if (_changed.TryGetValue(Path.GetFullPath(path), out Content? content))
            return content ?? throw new DiskException("open", path, new FileNotFoundException());

        using IDiskFile file = disk.Open(path, DiskOpenMode.Read);
        return new Content(path, file.Length);
    }

    /// <summary>A file's simulated content: a prefix of the real file, if there is one, overlaid with the in-memory writes.</summary>
    private sealed class Content(string? source, long length)
    {
        public string? Source => source;

        public long SourceLength { get; set; } = length;

        public long Length { get; set; } = length;

        public List<(long Offset, byte[] Bytes)> Writes { get; set; } = [];
    }

    private sealed class Handle(string path, Content content, IDiskFile? source) : IDiskFile
    {
        public string Path => path;

        public long Length => content.Length;

        public int Read(Span<byte> buffer, long offset)
        {
            buffer = buffer[..(int)Math.Clamp(Length - offset, 0, buffer.Length)];
            int stored = source?.Read(buffer[..(int)Math.Clamp(content.SourceLength - offset, 0, buffer.Length)], offset) ?? 0;
            buffer[stored..].Clear();
            foreach ((long at, byte[] bytes) in content.Writes)
            {
                long start = Math.Max(at, offset);
                long end = Math.Min(at + bytes.Length, offset + buffer.Length);
                if (start < end)
                    bytes.AsSpan((int)(start - at), (int)(end - start)).CopyTo(buffer[(int)(start - offset)..]);
            }

            return buffer.Length;
        }

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            content.Writes.Add((offset, bytes.ToArray()));
            content.Length = Math.Max(Length, offset + bytes.Length);
        }

        public void SetLength(long length)
        {
            content.Length = length;
            content.SourceLength = Math.Min(content.SourceLength, length);
            content.Writes = content.Writes.ConvertAll(
                write => (write.Offset, write.Bytes[..(int)Math.Clamp(length - write.Offset, 0, write.Bytes.Length)]));
        }

        public void SyncData()
        {
        }

        public void WriteOut(long offset, long length)
        {
        }

        public void Sync()
        {
        }

        public void Dispose() => source?.Dispose();
    }
}
