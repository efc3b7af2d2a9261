using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Storage;

/// <summary>
/// Carries out an operator's decision to accept data loss on a member that has refused a leader. The member discards its whole history
/// instead of salvaging a prefix. It cannot vote until it has installed a leader's snapshot, which moves the old files to the quarantine
/// folder. The commit record is unchanged until then, so deleting the <see cref="ResyncFile"/> reverses the decision.
/// </summary>
internal static class RejectedHistory
{
    /// <summary>The reason that is written to the <see cref="ResyncFile"/>, so that the decision survives restarts.</summary>
    public const string Reason = "an operator has given up its history in favor of the leader's";

    /// <summary>
    /// Marks the history as unusable if the member has refused a leader and <c>accept-data-loss</c> exists. Deletes that file.
    /// </summary>
    /// <returns>A description of the result, or null if either condition is not met.</returns>
    public static string? RunIfPermitted(IDisk disk, StorageOptions options)
    {
        string permission = Path.Combine(options.DataDirectory, Salvage.PermissionName);
        if (!disk.Exists(permission))
            return null;

        using DataDirectory locked = DataDirectory.Open(disk, options, []);

        // First finish any interrupted snapshot installation, because its snapshot already replaces the refused history.
        new SnapshotInstallation(disk, options, new SnapshotStore(disk, options.SnapshotFiles, options.MaxEntryLength)).Finish([]);
        if (new CommitRecordFile(disk, options).TryRead()?.Traits.HasFlag(HistoryTraits.RefusedLeader) != true)
            return null;

        new ResyncFile(disk, options).Write(Reason);
        SmallFile.Remove(disk, permission);
        return $"'{permission}' was found and removed. The member had refused a leader, so it gives up its whole history. Its files move "
            + "to the quarantine folder when the other members have a leader";
    }
}
