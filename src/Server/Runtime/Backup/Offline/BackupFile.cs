using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Backup;

/// <summary>Reads a backup: one snapshot file that holds the tree at one zxid, without any log.</summary>
internal static class BackupFile
{
    /// <summary>Checks every checksum, loads the tree, and compares it with the digest that the server recorded.</summary>
    /// <exception cref="BackupException">The file is not a complete and consistent snapshot, or is not at the requested point.</exception>
    /// <exception cref="DiskException">The file cannot be read.</exception>
    public static PastState Load(IDisk disk, string path, RestorePoint point = default)
    {
        bool isNamed = DataFileName.TryParseSnapshot(Path.GetFileName(path), out _, out _);
        LoadedSnapshot snapshot = Read(disk, new SnapshotFile(Zxid.Zero, path, "", 0));

        // A file without a digest is either truncated or from ZooKeeper 3.5 or older. Those versions have no snapshot command, so their
        // backups are file copies. Accept such a file only if it still has its original name, snapshot.<zxid>.
        if (snapshot.EndsAfterTree && !isNamed)
            throw Invalid("is truncated: its digest is missing. If it comes from ZooKeeper 3.5 or older, keep its name snapshot.<zxid>");
        if (snapshot.IsFuzzy)
        {
            throw Invalid(
                "does not match its digest. Apache ZooKeeper writes such a snapshot while the tree changes, and only the transaction log "
                + "completes it. Use the server's data directory instead, or take a backup while no client writes");
        }

        if (point != default && point.Zxid != snapshot.Reach)
        {
            throw new BackupException(
                BackupFailure.OutsideHistory,
                $"{point} is outside the history in this backup, which holds only the state at {snapshot.Reach}. To choose another point, "
                + "restore from a data directory.");
        }

        return new PastState(snapshot.ToState(snapshot.Reach), null, snapshot.LongestTimeout);
    }

    private static LoadedSnapshot Read(IDisk disk, SnapshotFile file)
    {
        try
        {
            return LoadedSnapshot.Read(disk, file, new StorageOptions { DataDirectory = file.Path }.MaxEntryLength);
        }
        catch (CorruptSnapshotException e)
        {
            throw Invalid(e.Offset == 0 && MissingSuffix(disk, file.Path) is { } suffix
                ? $"is compressed. Add {suffix} to its name, or decompress it"
                : Invariant($"is truncated or damaged at offset {e.Offset}: {e.Reason.TrimEnd('.')}"));
        }
    }

    private static string? MissingSuffix(IDisk disk, string path)
    {
        using IDiskFile file = disk.Open(path, DiskOpenMode.Read);
        Span<byte> start = stackalloc byte[4];
        string? suffix = start[..file.Read(start, 0)] switch
        {
            [0x1F, 0x8B, ..] => ".gz",
            [0x82, (byte)'S', (byte)'N', (byte)'A'] => ".snappy",
            _ => null,
        };
        return suffix == Path.GetExtension(path) ? null : suffix;
    }

    private static BackupException Invalid(string problem) => new(BackupFailure.InvalidSnapshot, $"The backup {problem}.");
}
