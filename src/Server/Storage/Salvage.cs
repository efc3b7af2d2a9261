using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Carries out an operator's decision to accept data loss on a member. All its snapshots and logs go to the <see cref="Quarantine"/>. The
/// member keeps a copy of its history up to the first damage, resets its <see cref="CommitRecordFile"/>, and can vote again.
/// </summary>
internal sealed class Salvage(IDisk disk, StorageOptions options)
{
    /// <summary>The empty file in the data directory with which an operator accepts the loss.</summary>
    public const string PermissionName = "accept-data-loss";

    /// <summary>Salvages the directory if the operator has created <c>accept-data-loss</c>, and then deletes that file.</summary>
    /// <param name="load">Builds the tree, and throws if a file cannot be decoded.</param>
    /// <returns>A description of the result, or null if the operator has not created the file.</returns>
    public string? RunIfPermitted(Action<StorageRecovery> load)
    {
        string permission = Path.Combine(options.DataDirectory, PermissionName);
        if (!disk.Exists(permission))
            return null;

        using DataDirectory locked = DataDirectory.Open(disk, options, []);
        new SnapshotInstallation(disk, options, new SnapshotStore(disk, options.SnapshotFiles, options.MaxEntryLength)).Finish([]);
        Quarantine quarantine = new(disk, options);
        quarantine.FinishShortening();
        (Zxid last, Dictionary<string, long> kept) = Plan(load);
        string copy = "";
        if (quarantine.HasFilesToKeep)
        {
            int slot = quarantine.NextSlot();
            quarantine.TakeAll(slot, kept);
            copy = $", and its earlier files are in '{quarantine.PathOf(slot)}'";
        }

        // Lower the current epoch to that of the last kept transaction. With its old epoch, the member would win elections against members
        // with longer histories.
        SmallFile.Replace(
            disk,
            Path.Combine(options.SnapshotFiles, DataFileName.Unfinished(EpochFiles.CurrentName)),
            Path.Combine(options.SnapshotFiles, EpochFiles.CurrentName),
            last.Epoch.ToString(CultureInfo.InvariantCulture));
        new CommitRecordFile(disk, options).Shorten(last);
        new ResyncFile(disk, options).Remove();
        SmallFile.Remove(disk, permission);
        return $"'{permission}' was found and removed. The member's history now ends at {last}{copy}";
    }

    /// <summary>Finds the last readable zxid, and how many bytes of each file recovery needs to reach that zxid. Changes no file.</summary>
    private (Zxid Last, Dictionary<string, long> Kept) Plan(Action<StorageRecovery> load)
    {
        DryRunDisk trial = new(disk);
        LogReader log = new(trial, options.LogFiles, options.MaxEntryLength);
        StorageRecovery found = KeepReadable(trial, log, load);
        Dictionary<string, long> kept = new(StringComparer.Ordinal);
        if (found.Snapshot is { } snapshot)
            kept[snapshot.Path] = snapshot.Length;
        foreach ((_, string path) in log.FilesAfter(found.Snapshot?.Last ?? Zxid.Zero))
        {
            using IDiskFile file = trial.Open(path, DiskOpenMode.Read);
            kept[path] = file.Length;
        }

        return (found.Last, kept);
    }

    private StorageRecovery KeepReadable(DryRunDisk trial, LogReader log, Action<StorageRecovery> load)
    {
        SnapshotStore snapshots = new(trial, options.SnapshotFiles, options.MaxEntryLength);
        while (true)
        {
            try
            {
                var found = StorageRecovery.Examine(trial, options, snapshots, []);
                load(found);
                return found;
            }
            catch (CorruptLogException damage)
            {
                CutLog(trial, log, damage.Path, damage.Offset);
            }
            catch (CorruptSnapshotException damage)
            {
                trial.Delete(damage.Path);
            }
            catch (DataDirectoryException)
            {
                SnapshotChoice choice = snapshots.FindNewest();
                if (choice.Damaged.Count > 0)
                    trial.Delete(choice.Damaged[0].File.Path);
                else if (choice.File is null && log.Files() is [var first, ..])
                    CutLog(trial, log, first.Path, 0);
                else
                    throw;
            }
        }
    }

    private static void CutLog(DryRunDisk trial, LogReader log, string path, long offset)
    {
        foreach ((_, string later) in log.Files().SkipWhile(file => file.Path != path).Skip(1))
            trial.Delete(later);
        using IDiskFile file = trial.Open(path, DiskOpenMode.ReadWrite);
        if (offset > FileHeader.Length && offset < file.Length)
            file.SetLength(offset);
        else
            trial.Delete(path);
    }
}
