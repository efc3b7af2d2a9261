using System.Text;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// The file beside the snapshots that names a standalone server's newest log, so that a start notices if that log was deleted. It names only
/// durable logs, and an outdated or unreadable record does no harm, so writing it needs no fsync.
/// </summary>
internal sealed class NewestLogFile(IDisk disk, StorageOptions options)
{
    private readonly string _path = Path.Combine(options.SnapshotFiles, "newestLog");

    /// <summary>Returns the first zxid of the recorded log, or null.</summary>
    public Zxid? TryRead() => DataFileName.TryParseLog(SmallFile.TryRead(disk, _path)?.Trim() ?? "", out Zxid first) ? first : null;

    /// <summary>Records a later log. Its name is never shorter, so it overwrites the whole record.</summary>
    public void Advance(Zxid first)
    {
        try
        {
            using IDiskFile file = disk.Open(_path, disk.Exists(_path) ? DiskOpenMode.ReadWrite : DiskOpenMode.Create);
            file.Write(Encoding.ASCII.GetBytes(DataFileName.Log(first)), 0);
        }
        catch (DiskException e) when (e is not DiskSyncException)
        {
            // A server with a full disk must keep running. The next log or the next start writes the record.
        }
    }

    /// <summary>Makes the record match the logs that a start has accepted.</summary>
    public void Reset(Zxid? newest)
    {
        if (newest is not null && TryRead() == newest)
            return;

        SmallFile.Remove(disk, _path);
        if (newest is { } first)
            Advance(first);
    }

    /// <summary>Durably removes the record if a purge is about to delete its log.</summary>
    public void BeforeDeleting(List<string> paths)
    {
        if (TryRead() is { } first && paths.Contains(Path.Combine(options.LogFiles, DataFileName.Log(first))))
            SmallFile.Remove(disk, _path);
    }
}
