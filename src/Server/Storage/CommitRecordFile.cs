using System.Buffers.Binary;
using System.IO.Hashing;
using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Storage;

/// <summary>
/// The file that stores a <see cref="CommitRecord"/> beside the snapshots. It is one sector, overwritten in place and rarely fsynced. That
/// is safe because an outdated record does no harm, and an unreadable one is treated as missing.
/// </summary>
internal sealed class CommitRecordFile(IDisk disk, StorageOptions options, string name = CommitRecordFile.Name)
{
    public const string Name = "commitRecord";

    private const int Size = 512;
    private const int Magic = 0x434F4D31;
    private const int GuidSize = 16;
    private const int ChecksumAt = Size - sizeof(uint);

    // The committed zxid that marks a directory as used by a standalone server, which commits every transaction that it logs.
    private static readonly Zxid Everything = new(long.MaxValue);

    private readonly string _path = Path.Combine(options.SnapshotFiles, name);

    /// <summary>Whether the last server that used the directory was an ensemble member.</summary>
    public bool IsOfMember => EpochFiles.Exist(disk, options.SnapshotFiles) && TryRead()?.Committed != Everything;

    /// <summary>Reads the record when a member starts, and creates the file if needed. Call it before creating the epoch files.</summary>
    /// <param name="last">The last zxid in the log.</param>
    public CommitRecord Open(Zxid last)
    {
        CommitRecord? found = TryRead();
        if (found is { } record && record.Committed != Everything)
            return record;

        bool wasStandalone = found is not null || last.Epoch == 0 || !EpochFiles.Exist(disk, options.SnapshotFiles);
        CommitRecord first = CommitRecord.None with { Committed = wasStandalone && last.Counter > 0 ? last : Zxid.Zero };
        Replace(first);
        return first;
    }

    /// <summary>Reads the commit record. Returns null if the file is missing or invalid.</summary>
    public CommitRecord? TryRead()
    {
        if (!disk.Exists(_path))
            return null;

        using IDiskFile file = disk.Open(_path, DiskOpenMode.Read);
        byte[] bytes = new byte[Size];
        var reader = new JuteReader(bytes);
        if (file.Read(bytes, 0) != Size || reader.ReadInt32() != Magic
            || BinaryPrimitives.ReadUInt32BigEndian(bytes.AsSpan(ChecksumAt)) != Adler32.HashToUInt32(bytes.AsSpan(0, ChecksumAt)))
        {
            return null;
        }

        try
        {
            Zxid committed = new(reader.ReadInt64());
            return reader.ReadBuffer() is { Length: GuidSize } id
                ? new CommitRecord(committed, new Guid(id, bigEndian: true), new Zxid(reader.ReadInt64()), EpochGaps.Read(ref reader))
                {
                    Traits = (HistoryTraits)reader.ReadInt32(),
                    MatchedAt = new Zxid(reader.ReadInt64()),
                }
                : null;
        }
        catch (JuteFormatException)
        {
            return null;
        }
    }

    /// <summary>Overwrites the record. The write survives a process crash, but a power loss only with <paramref name="sync"/>.</summary>
    /// <exception cref="DiskException">The file is gone, or the disk failed.</exception>
    public void Write(in CommitRecord record, bool sync = false) => Write(record, DiskOpenMode.ReadWrite, sync);

    /// <summary>Creates or replaces the file durably.</summary>
    public void Replace(in CommitRecord record)
    {
        Write(record, disk.Exists(_path) ? DiskOpenMode.ReadWrite : DiskOpenMode.Create, sync: true);
        disk.SyncDirectory(options.SnapshotFiles);
    }

    /// <summary>
    /// Durably resets the committed zxid after a damaged history was cut back to <paramref name="last"/>. Keeps the <see cref="EpochGaps"/>
    /// up to that epoch, so that other members can still distinguish this history from another with the same epoch numbers.
    /// </summary>
    public void Shorten(Zxid last)
    {
        CommitRecord old = TryRead() ?? CommitRecord.None;
        Replace(CommitRecord.None with { Gaps = old.Gaps.UpTo(last.Epoch), Traits = old.Traits & HistoryTraits.Copy });
    }

    /// <summary>
    /// Records that a standalone server now uses a former member's directory. If the server later rejoins an ensemble, its whole log counts
    /// as committed.
    /// </summary>
    public void MarkStandalone()
    {
        if (IsOfMember)
            Replace(CommitRecord.None with { Committed = Everything });
    }

    private void Write(in CommitRecord record, DiskOpenMode mode, bool sync)
    {
        using FrameBuffer body = new(Size);
        var writer = new JuteWriter(body);
        writer.WriteInt32(Magic);
        writer.WriteInt64(record.Committed.Value);
        writer.WriteBuffer(record.Id.ToByteArray(bigEndian: true));
        writer.WriteInt64(record.ChosenAt.Value);
        record.Gaps.Write(ref writer);
        writer.WriteInt32((int)record.Traits);
        writer.WriteInt64(record.MatchedAt.Value);
        writer.Flush();

        Span<byte> sector = stackalloc byte[Size];
        sector.Clear();
        body.WrittenSpan.CopyTo(sector);
        BinaryPrimitives.WriteUInt32BigEndian(sector[ChecksumAt..], Adler32.HashToUInt32(sector[..ChecksumAt]));
        using IDiskFile file = disk.Open(_path, mode);
        file.Write(sector, 0);
        if (sync)
            file.Sync();
    }
}
