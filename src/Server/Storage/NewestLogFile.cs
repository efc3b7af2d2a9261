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

    /// <summary>Returns the path of the recorded log if it is missing and nothing has replaced it, or else null.</summary>
    public string? FindMissing()
    {
        // A member does not keep the record current.
        if (new CommitRecordFile(disk, options).IsOfMember || TryRead() is not { } newest)
            return null;

        // A log in the wrong directory gets better advice from another check.
        bool isPresent = ((string[])[options.LogFiles, options.SnapshotFiles]).Where(disk.Exists).SelectMany(disk.List).Any(file => IsAsNew(file.Name));

        // A running server changes the record before it purges that log.
        return isPresent || TryRead() != newest ? null : Path.Combine(options.LogFiles, DataFileName.Log(newest));

        // A snapshot of a later epoch comes from a restore. Any other snapshot can be older than the end of that log.
        bool IsAsNew(string name) => DataFileName.TryParseLog(name, out Zxid first)
            ? first >= newest
            : DataFileName.TryParseSnapshot(name, out Zxid last, out _) && last.Epoch > newest.Epoch;
    }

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
