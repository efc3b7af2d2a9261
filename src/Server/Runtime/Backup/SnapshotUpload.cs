using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Backup;

/// <summary>Receives a snapshot into a temporary file, validates it and loads it. The server's data is not changed.</summary>
/// <param name="reserveBytes">The configured size of the disk reserve, which an upload must not use.</param>
internal sealed class SnapshotUpload(IDisk disk, StorageOptions storage, long? reserveBytes, MemoryBudget memory)
{
    private const int BufferLength = 64 << 10;

    // The "unfinished" prefix makes recovery delete the file if a crash leaves it behind.
    private readonly string _path = Path.Combine(storage.SnapshotFiles, DataFileName.Unfinished("snapshot.upload"));

    /// <returns>The tree and its sessions, and the highest zxid that the snapshot mentions.</returns>
    /// <exception cref="BackupException">The snapshot is invalid or too large, or the disk cannot take it.</exception>
    public async Task<(LoadedTree Content, Zxid Newest)> LoadAsync(Stream source, CancellationToken cancellationToken)
    {
        try
        {
            try
            {
                await ReceiveAsync(source, cancellationToken).ConfigureAwait(false);
                return await Task.Run(Load, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                if (disk.Exists(_path))
                    disk.Delete(_path);
            }
        }
        catch (CorruptSnapshotException e)
        {
            throw Invalid(Invariant($"is truncated or damaged at offset {e.Offset}: {e.Reason.TrimEnd('.')}"));
        }
        catch (StorageException e)
        {
            throw new BackupException(BackupFailure.Unavailable, $"Cannot store the uploaded snapshot: {e.Message}", e);
        }
    }

    private static BackupException Invalid(string problem) =>
        new(BackupFailure.InvalidSnapshot, $"The snapshot {problem}. Nothing was restored.");

    private static void RequireHeader(ReadOnlySpan<byte> start)
    {
        if (start is [0x1F, 0x8B, ..] or [0x82, (byte)'S', (byte)'N', (byte)'A', ..])
            throw Invalid("is compressed, and must be decompressed first");
        if (start.Length < FileHeader.Length)
            throw Invalid($"has only {start.Length} bytes");
        if (FileHeader.ReadMagic(start) != FileHeader.SnapshotMagic)
            throw Invalid("does not begin with a snapshot header. Send the file unchanged as the body, not as a form field");
    }

    private async Task ReceiveAsync(Stream source, CancellationToken cancellationToken)
    {
        byte[] buffer = new byte[BufferLength];
        int count = await source.ReadAtLeastAsync(buffer, FileHeader.Length, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
        RequireHeader(buffer.AsSpan(0, count));

        long freeBytes = FreeBytes();
        using IDiskFile file = disk.Open(_path, DiskOpenMode.Create);
        for (long length = 0; count > 0; count = await source.ReadAsync(buffer, cancellationToken).ConfigureAwait(false))
        {
            if (length + count > memory.TreeBytes + memory.ReserveBytes)
                throw TooLarge();
            if (length + count > freeBytes)
            {
                throw new BackupException(
                    BackupFailure.Unavailable,
                    Invariant($"The snapshot is larger than the {freeBytes} bytes of free disk space. Nothing was restored."));
            }

            file.Write(buffer.AsSpan(0, count), length);
            length += count;
        }
    }

    private long FreeBytes()
    {
        DiskReserve reserve = new(disk, storage, reserveBytes);
        reserve.Check();
        return reserve.Mark == 0 ? disk.Space(storage.SnapshotFiles).Free : reserve.Available;
    }

    private (LoadedTree Content, Zxid Newest) Load()
    {
        // Verify the checksum before parsing, so that the parser never uses a corrupt count or length.
        using (SnapshotFileReader verifier = new(disk, _path, storage.MaxEntryLength))
            verifier.Verify();

        using SnapshotFileReader reader = new(disk, _path, storage.MaxEntryLength);
        (LoadedTree content, SnapshotTrailer trailer) = StateRebuild.ReadSnapshot(reader, new SnapshotFile(Zxid.Zero, _path, "", 0));

        // Small ephemeral znodes and containers may exceed the tree's memory limit (see GrowthReserve). Allow for them here, so that the
        // backup of a full tree can be restored.
        long temporary = (long)content.Tree.Indexes.EphemeralCount + content.Tree.Indexes.Containers.Count;
        if (content.Tree.MemoryBytes - Math.Min(temporary * GrowthReserve.MaxZnodeBytes, memory.ReserveBytes) > memory.TreeBytes)
            throw TooLarge();

        long newest = Math.Max(content.Tree.HighestZxid().Value, Math.Max(trailer.DigestZxid.Value, trailer.LastZxid?.Value ?? 0));
        return (content, new Zxid(newest));
    }

    private BackupException TooLarge() =>
        Invalid(Invariant($"needs more than the {memory.TreeBytes} bytes of memory that the tree may use (coordination.memoryLimitInKb)"));
}
