using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Storage;

/// <summary>
/// Makes a restore atomic. A marker file names the restored snapshot before that snapshot appears. From then on, opening the directory
/// finishes the restore if the snapshot exists, and drops it otherwise. For a member, the marker holds the new commit record.
/// </summary>
internal sealed class PendingRestore(IDisk disk, StorageOptions storage)
{
    private const string Prefix = "restoring-";

    /// <summary>Whether a restored snapshot is in place while some of the files that it replaces may still be.</summary>
    public bool IsInterrupted => disk.Exists(storage.SnapshotFiles) && Marked().Any(IsActivated);

    /// <param name="record">A member's new commit record, or <see cref="CommitRecord.None"/> for a running standalone server.</param>
    public void Begin(Zxid last, in CommitRecord record) => new CommitRecordFile(disk, storage, MarkerOf(last)).Replace(record);

    /// <summary>Finishes or drops each restore that has begun. The caller holds the directory's lock.</summary>
    public void Settle(List<string> notes)
    {
        foreach (Zxid last in Marked())
        {
            if (IsActivated(last))
            {
                Finish(last);
                notes.Add($"Finished an interrupted restore. The previous data is in '{RestoreFiles.OldDataFolder(last.Epoch)}'.");
            }
            else
            {
                SmallFile.Remove(disk, PathOf(RestoreFiles.JoinedName(last.Epoch)));
                SmallFile.Remove(disk, PathOf(MarkerOf(last)));
                notes.Add("A restore was interrupted before it took effect. The data is unchanged.");
            }
        }
    }

    /// <summary>Moves the old files aside once the snapshot is durable, and gives a member its new epoch. Each step can be repeated.</summary>
    /// <returns>Whether any file was moved.</returns>
    public bool Finish(Zxid last)
    {
        bool hasMoved = RestoreFiles.MoveAside(
            disk, storage.DataLogDirectory ?? storage.DataDirectory, last.Epoch, name => IsOldLog(name, last));
        hasMoved |= RestoreFiles.MoveAside(disk, storage.DataDirectory, last.Epoch, name => IsOldData(name, last));
        new LocalMembersFile(disk, storage.DataDirectory).Clear();

        // A repeated restore finds its own record in place, which must not replace the one in the folder of old files.
        bool isOfMember = new CommitRecordFile(disk, storage, MarkerOf(last)).TryRead()?.Committed == last;
        bool isRecorded = new CommitRecordFile(disk, storage).TryRead()?.ChosenAt.Epoch == last.Epoch;
        if (isOfMember && !isRecorded)
        {
            hasMoved |= RestoreFiles.MoveAside(disk, storage.DataDirectory, last.Epoch, static name => name == CommitRecordFile.Name);
            WriteEpoch(EpochFiles.AcceptedName, last.Epoch);
            WriteEpoch(EpochFiles.CurrentName, last.Epoch);
            SmallFile.Remove(disk, PathOf(EpochFiles.AnnouncedName));
            disk.Rename(PathOf(MarkerOf(last)), PathOf(CommitRecordFile.Name));
            disk.SyncDirectory(storage.SnapshotFiles);
        }

        SmallFile.Remove(disk, PathOf(MarkerOf(last)));
        return hasMoved;
    }

    public void WriteEpoch(string name, int epoch) =>
        SmallFile.Replace(disk, PathOf(DataFileName.Unfinished(name)), PathOf(name), epoch.ToString(CultureInfo.InvariantCulture));

    private static string MarkerOf(Zxid last) => Prefix + DataFileName.Snapshot(last);

    // A server that does not know the marker may have continued the restored history, so later files stay.
    private static bool IsOldLog(string name, Zxid last) =>
        DataFileName.TryParseLog(name, out Zxid first) ? first <= last : DataFileName.LooksLikeLog(name);

    private static bool IsOldData(string name, Zxid last)
    {
        if (DataFileName.TryParseSnapshot(name, out Zxid zxid, out _))
            return zxid < last;
        if (name.StartsWith(RestoreFiles.JoinedPrefix, StringComparison.Ordinal))
            return name != RestoreFiles.JoinedName(last.Epoch);
        return DataFileName.LooksLikeSnapshot(name) || DataFileName.TryParseInstalling(name, out _) || name == ResyncFile.Name;
    }

    private IEnumerable<Zxid> Marked()
    {
        foreach (DiskEntry entry in disk.List(storage.SnapshotFiles).Where(static entry => entry.Name.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            if (DataFileName.TryParseSnapshot(entry.Name[Prefix.Length..], out Zxid last, out _))
                yield return last;
        }
    }

    private bool IsActivated(Zxid last) => disk.Exists(PathOf(DataFileName.Snapshot(last)));

    private string PathOf(string name) => Path.Combine(storage.SnapshotFiles, name);
}
