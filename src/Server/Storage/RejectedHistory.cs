using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Storage;

/// <summary>
/// Carries out an operator's decision to accept data loss on a member that refused to follow a leader because that leader lacked the
/// member's history. Unlike with <see cref="Salvage"/>, the member discards its whole history. It cannot vote until it has installed a
/// leader's snapshot, which moves the old files to the <see cref="Quarantine"/>. Until then only the <see cref="ResyncFile"/> records the
/// decision, so deleting that file reverses it.
/// </summary>
internal static class RejectedHistory
{
    /// <summary>The reason that is written to the <see cref="ResyncFile"/>, so that the decision survives restarts.</summary>
    public const string Reason = "an operator has given up its history in favor of the leader's";

    /// <summary>
    /// If the operator has created <c>accept-data-loss</c> and the member has refused to follow a leader, marks the member's snapshots and
    /// logs as unusable and deletes <c>accept-data-loss</c>.
    /// </summary>
    /// <returns>A description of the result, or null if either condition is not met.</returns>
    public static string? RunIfPermitted(IDisk disk, StorageOptions options)
    {
        string permission = Path.Combine(options.DataDirectory, Salvage.PermissionName);
        if (!disk.Exists(permission))
            return null;

        using DataDirectory locked = DataDirectory.Open(disk, options, []);

        // First finish any interrupted snapshot installation, because that snapshot already replaces the history to be discarded.
        new SnapshotInstallation(disk, options, new SnapshotStore(disk, options.SnapshotFiles, options.MaxEntryLength)).Finish([]);
        if (new CommitRecordFile(disk, options).TryRead()?.Traits.HasFlag(HistoryTraits.RefusedLeader) != true)
            return null;

        new ResyncFile(disk, options).Write(Reason);
        SmallFile.Remove(disk, permission);
        return $"'{permission}' was found and removed. The member had refused a leader, so it gives up its whole history. Its files move "
            + "to the quarantine folder when the other members have a leader";
    }
}
