using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// The files that a restore leaves in a data directory: the replaced files, and a marker if the member copied another member's restored
/// state.
/// </summary>
internal static class RestoreFiles
{
    /// <summary>The name prefix of the folder with the replaced files. The restore's epoch follows it.</summary>
    public const string OldDataPrefix = "before-restore-";

    /// <summary>The name prefix of the marker file for a copy of another member's restored state. The restore's epoch follows it.</summary>
    public const string JoinedPrefix = "joined.";

    /// <summary>The name of the folder with the files that a restore replaced.</summary>
    public static string OldDataFolder(int epoch) => string.Create(CultureInfo.InvariantCulture, $"{OldDataPrefix}{epoch}");

    /// <summary>
    /// The name of the marker file. It has no effect once the member has synchronized with a leader, because the member's epoch is then
    /// higher.
    /// </summary>
    public static string JoinedName(int epoch) => string.Create(CultureInfo.InvariantCulture, $"{JoinedPrefix}{epoch}");

    /// <summary>Whether a directory in this epoch is a copy of another member's restored state.</summary>
    public static bool IsJoined(IDisk disk, StorageOptions storage, int epoch) =>
        epoch >= RestoredHistory.FirstEpoch && disk.Exists(Path.Combine(storage.SnapshotFiles, JoinedName(epoch)));

    /// <summary>
    /// Moves logs from before a restore to the folder of replaced files, out of reach of purges. Such logs remain if the restore command
    /// was not given the log directory, and the replaced snapshots are incomplete without them.
    /// </summary>
    public static void KeepOldLogs(IDisk disk, StorageOptions storage, List<string> notes)
    {
        if (!DataDirectory.IsSplit(storage)
            || new CommitRecordFile(disk, storage).TryRead() is not { ChosenAt.Epoch: >= RestoredHistory.FirstEpoch and var epoch } record)
        {
            return;
        }

        // A restore records a gap from zxid 0 to its own epoch, so a log that begins in that gap predates the restore.
        bool IsOld(string name) => DataFileName.TryParseLog(name, out Zxid first) && record.Gaps.FindSkip(first) == Zxid.Zero;
        if (MoveAside(disk, storage.DataLogDirectory!, epoch, IsOld))
            notes.Add($"Moved the logs from before the restore to '{Path.Combine(storage.DataLogDirectory!, OldDataFolder(epoch))}'.");
    }

    /// <summary>Durably moves files of a <c>dataDir</c> or <c>dataLogDir</c> to its folder for the restore of an epoch.</summary>
    /// <returns>Whether there were any.</returns>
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
