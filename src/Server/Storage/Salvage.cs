using System.Globalization;
using Coordination.Protocol;

namespace Coordination.Server.Storage;

/// <summary>
/// Carries out an operator's decision to accept data loss on a member. It first copies all files to the quarantine folder. The member then
/// keeps the readable prefix of its history, resets its commit record, and can vote again.
/// </summary>
internal sealed class Salvage(IDisk disk, StorageOptions options)
{
    /// <summary>The empty file in the data directory with which an operator accepts the loss.</summary>
    public const string PermissionName = "accept-data-loss";

    private readonly SnapshotStore _snapshots = new(disk, options.SnapshotFiles, options.MaxEntryLength);
    private readonly LogReader _log = new(disk, options.LogFiles, options.MaxEntryLength);

    /// <summary>Salvages the directory if the operator has created the permission file, and then deletes that file.</summary>
    /// <param name="load">Builds the tree, and throws if a file cannot be decoded.</param>
    /// <returns>A description of the result, or null if there is no permission file.</returns>
    public string? RunIfPermitted(Action<StorageRecovery> load)
    {
        string permission = Path.Combine(options.DataDirectory, PermissionName);
        if (!disk.Exists(permission))
            return null;

        using DataDirectory locked = DataDirectory.Open(disk, options, []);
        new SnapshotInstallation(disk, options, _snapshots).Finish([]);
        Quarantine quarantine = new(disk, options);
        string copy = "";
        if (quarantine.HasFilesToKeep)
        {
            int slot = quarantine.NextSlot();
            quarantine.CopyAll(slot);
            copy = $", and a copy of its earlier files is in '{quarantine.PathOf(slot)}'";
        }

        Zxid last = KeepReadable(load);

        // With its old epoch, the shortened history would win elections against longer ones.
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

    private Zxid KeepReadable(Action<StorageRecovery> load)
    {
        while (true)
        {
            try
            {
                var found = StorageRecovery.Examine(disk, options, _snapshots, []);
                load(found);
                return found.Last;
            }
            catch (CorruptLogException damage)
            {
                CutLog(damage.Path, damage.Offset);
            }
            catch (CorruptSnapshotException damage)
            {
                SmallFile.Remove(disk, damage.Path);
            }
            catch (DataDirectoryException)
            {
                SnapshotChoice choice = _snapshots.FindNewest();
                if (choice.Damaged.Count > 0)
                    SmallFile.Remove(disk, choice.Damaged[0].File.Path);
                else if (choice.File is null && _log.Files() is [var first, ..])
                    CutLog(first.Path, 0);
                else
                    throw;
            }
        }
    }

    private void CutLog(string path, long offset)
    {
        foreach ((_, string later) in _log.Files().SkipWhile(file => file.Path != path).Skip(1).Reverse().ToArray())
            SmallFile.Remove(disk, later);
        using (IDiskFile file = disk.Open(path, DiskOpenMode.ReadWrite))
        {
            if (offset > FileHeader.Length && offset < file.Length)
            {
                file.SetLength(offset);
                file.Sync();
                return;
            }
        }

        SmallFile.Remove(disk, path);
    }
}
