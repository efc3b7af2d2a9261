using System.Collections.Concurrent;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>A snapshot file.</summary>
/// <param name="Last">The last transaction it contains, from its name.</param>
/// <param name="Suffix">Empty, "gz" or "snappy".</param>
/// <param name="Length">Bytes on disk.</param>
internal readonly record struct SnapshotFile(Zxid Last, string Path, string Suffix, long Length);

/// <summary>The snapshot from which recovery starts.</summary>
/// <param name="File">The newest intact snapshot, if any.</param>
/// <param name="Damaged">The damaged snapshots that are newer than it, newest first.</param>
internal sealed record SnapshotChoice(SnapshotFile? File, IReadOnlyList<(SnapshotFile File, CorruptSnapshotException Error)> Damaged);

internal sealed class SnapshotStore(IDisk disk, string directory, int maxLength)
{
    // Apache's loader tries the same number of snapshots.
    private const int MaxCandidates = 100;

    private readonly ConcurrentDictionary<string, CorruptSnapshotException> _rejected = new(StringComparer.Ordinal);

    private static ReadOnlySpan<byte> LastBytes => [0, 0, 0, 1, (byte)'/'];

    private static ReadOnlySpan<byte> GzipMagic => [0x1F, 0x8B];

    /// <summary>All snapshots, newest first, including damaged ones.</summary>
    public List<SnapshotFile> Files()
    {
        List<SnapshotFile> files = [];
        foreach (DiskEntry entry in disk.List(directory))
        {
            if (DataFileName.TryParseSnapshot(entry.Name, out Zxid last, out string suffix))
                files.Add(new SnapshotFile(last, Path.Combine(directory, entry.Name), suffix, entry.Length));
        }

        // Break ties between snapshots with the same zxid by suffix, so that uncompressed files come first.
        files.Sort((left, right) =>
            left.Last != right.Last ? right.Last.CompareTo(left.Last) : string.CompareOrdinal(left.Suffix, right.Suffix));
        return files;
    }

    /// <summary>Finds the newest snapshot whose checksum is valid, and lists the damaged ones that are newer.</summary>
    public SnapshotChoice FindNewest()
    {
        List<(SnapshotFile File, CorruptSnapshotException Error)> damaged = [];
        foreach (SnapshotFile file in Files().Take(MaxCandidates))
        {
            if (Check(file) is not { } error)
                return new SnapshotChoice(file, damaged);
            damaged.Add((file, error));
        }

        return new SnapshotChoice(null, damaged);
    }

    /// <summary>Finds the newest snapshot whose checksum is valid.</summary>
    /// <param name="shouldAbandon">Returns true to abandon the search, which then returns null.</param>
    public SnapshotFile? FindIntact(Func<bool>? shouldAbandon)
    {
        foreach (SnapshotFile file in Files().Take(MaxCandidates))
        {
            if (Check(file, shouldAbandon) is null)
                return file;
        }

        return null;
    }

    /// <summary>Checks only the end of a snapshot file, or its beginning if it is compressed. The body may still be damaged.</summary>
    public bool LooksIntact(SnapshotFile file)
    {
        using IDiskFile opened = disk.Open(file.Path, DiskOpenMode.Read);
        Span<byte> bytes = stackalloc byte[LastBytes.Length];
        if (file.Suffix.Length > 0)
        {
            ReadOnlySpan<byte> magic = file.Suffix == "gz" ? GzipMagic : SnappyBlockStream.Magic[..bytes.Length];
            return opened.Read(bytes[..magic.Length], 0) == magic.Length && bytes.StartsWith(magic);
        }

        return file.Length >= FileHeader.Length + SnapshotFileReader.SealLength
            && opened.Read(bytes, opened.Length - bytes.Length) == bytes.Length && bytes.SequenceEqual(LastBytes);
    }

    /// <summary>Whether a snapshot is intact. Reads the whole file to verify its checksum.</summary>
    public bool IsIntact(SnapshotFile file) => Check(file) is null;

    /// <summary>
    /// Marks a snapshot as damaged although its checksums are valid. The mark lasts until a new snapshot replaces the file.
    /// </summary>
    public void Reject(SnapshotFile file, CorruptSnapshotException error) => _rejected[file.Path] = error;

    public SnapshotFileReader Open(SnapshotFile file) => new(disk, file.Path, maxLength);

    /// <summary>Begins a snapshot of the state after <paramref name="last"/>.</summary>
    public SnapshotFileWriter Begin(Zxid last, Action<Zxid>? completed = null) => new(disk, directory, last, completed + Replaced);

    /// <summary>Begins a snapshot under a name that recovery does not treat as a snapshot, even once the file is durable.</summary>
    public SnapshotFileWriter BeginHidden(Zxid last, string name) => new(disk, directory, last, Replaced, name);

    private void Replaced(Zxid last) => _rejected.TryRemove(Path.Combine(directory, DataFileName.Snapshot(last)), out _);

    private CorruptSnapshotException? Check(SnapshotFile file, Func<bool>? shouldAbandon = null)
    {
        if (_rejected.TryGetValue(file.Path, out CorruptSnapshotException? rejection))
            return rejection;
        if (!LooksIntact(file))
            return new CorruptSnapshotException(file.Path, file.Length, "it is incomplete: the final checksum is missing");
        try
        {
            using SnapshotFileReader reader = Open(file);
            return reader.Verify(shouldAbandon) ? null : new CorruptSnapshotException(file.Path, reader.Offset, "verification was canceled");
        }
        catch (CorruptSnapshotException error)
        {
            return error;
        }
    }
}
