using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Manages what a restore leaves in a data directory: a folder with the replaced snapshots and logs, and a marker file if the member copied
/// another member's restored state.
/// </summary>
internal static class RestoreFiles
{
    public const string OldDataPrefix = "before-restore-";

    public const string JoinedPrefix = "joined.";

    /// <summary>The name of the folder with the files that a restore replaced.</summary>
    public static string OldDataFolder(int epoch) => string.Create(CultureInfo.InvariantCulture, $"{OldDataPrefix}{epoch}");

    /// <summary>
    /// The name of the file that marks a directory as a copy of the state that another member restored in this epoch. The marker is ignored
    /// once the member has synchronized with a leader, because that raises the member's epoch.
    /// </summary>
    public static string JoinedName(int epoch) => string.Create(CultureInfo.InvariantCulture, $"{JoinedPrefix}{epoch}");

    /// <summary>Whether the directory is marked as a copy of the state that another member restored in this epoch.</summary>
    public static bool IsJoined(IDisk disk, StorageOptions storage, int epoch) =>
        epoch >= RestoredHistory.FirstEpoch && disk.Exists(Path.Combine(storage.SnapshotFiles, JoinedName(epoch)));

    /// <summary>
    /// Moves logs that predate a restore to the <c>before-restore-EPOCH</c> folder, where purges cannot delete them. The snapshots that the
    /// restore replaced are incomplete without these logs. The restore command leaves them behind if it is not given the log directory.
    /// </summary>
    public static void KeepOldLogs(IDisk disk, StorageOptions storage, List<string> notes)
    {
        if (!DataDirectory.IsSplit(storage)
            || new CommitRecordFile(disk, storage).TryRead() is not { ChosenAt.Epoch: >= RestoredHistory.FirstEpoch and var epoch } record)
        {
            return;
        }

        // A restore records the epochs from 0 up to its own as a gap in the history, so a log that begins in that gap predates the restore.
        bool IsOld(string name) => DataFileName.TryParseLog(name, out Zxid first) && record.Gaps.FindSkip(first) == Zxid.Zero;
        if (MoveAside(disk, storage.DataLogDirectory!, epoch, IsOld))
            notes.Add($"Moved the logs from before the restore to '{Path.Combine(storage.DataLogDirectory!, OldDataFolder(epoch))}'.");
    }

    /// <summary>Durably moves the old files of a <c>dataDir</c> or <c>dataLogDir</c> to its <c>before-restore-EPOCH</c> folder.</summary>
    /// <returns>Whether any file was moved.</returns>
    public static bool MoveAside(IDisk disk, string root, int epoch, Func<string, bool> isOld)
    {
        string from = Path.Combine(root, DataFileName.FormatDirectory);
        string[] names = [.. disk.List(from).Select(static entry => entry.Name).Where(isOld)];
        if (names.Length == 0)
            return false;

        string to = Path.Combine(root, OldDataFolder(epoch), DataFileName.FormatDirectory);
        disk.CreateDirectory(to);
        foreach (string name in names)
            disk.Rename(Path.Combine(from, name), Path.Combine(to, name));
        disk.SyncDirectory(to);
        disk.SyncDirectory(from);
        return true;
    }
}
