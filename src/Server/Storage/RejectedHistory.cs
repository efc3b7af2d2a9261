using Coordination.Server.Consensus.Integrity;

namespace Coordination.Server.Storage;

/// <summary>
/// Carries out an operator's decision to accept data loss on a member that has refused a leader. Its whole history is the loss, so it is
/// set aside instead of salvaged: the member has no vote until a leader's snapshot has moved the files to the quarantine folder. Until
/// then its commit record stays as it is, so deleting the <see cref="ResyncFile"/> takes the decision back.
/// </summary>
internal static class RejectedHistory
{
    /// <summary>The reason in the <see cref="ResyncFile"/>, which makes the decision outlast restarts.</summary>
    public const string Reason = "an operator has given up its history in favor of the leader's";

    /// <summary>Sets the files aside if the operator has created the permission file after a refusal, and then deletes that file.</summary>
    /// <returns>A description of the result, or null if there is no permission file or no refusal.</returns>
    public static string? RunIfPermitted(IDisk disk, StorageOptions options)
    {
        string permission = Path.Combine(options.DataDirectory, Salvage.PermissionName);
        if (!disk.Exists(permission))
            return null;

        using DataDirectory locked = DataDirectory.Open(disk, options, []);

        // An interrupted installation has already replaced the refused history.
        new SnapshotInstallation(disk, options, new SnapshotStore(disk, options.SnapshotFiles, options.MaxEntryLength)).Finish([]);
        if (new CommitRecordFile(disk, options).TryRead()?.Traits.HasFlag(HistoryTraits.RefusedLeader) != true)
            return null;

        new ResyncFile(disk, options).Write(Reason);
        SmallFile.Remove(disk, permission);
        return $"'{permission}' was found and removed. The member had refused a leader, so it gives up its whole history. Its files move "
            + "to the quarantine folder when the other members have a leader";
    }
}
