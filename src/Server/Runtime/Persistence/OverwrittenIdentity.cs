using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>
/// Recovers the <see cref="EnsembleIdentity"/> from older snapshots and logs, if a client overwrote the znode that stores it before the
/// newest snapshot was taken.
/// </summary>
internal static class OverwrittenIdentity
{
    /// <summary>How many old versions of the identity znode to examine. Each needs a tree rebuild, which delays startup.</summary>
    private const int MaxSteps = 4;

    /// <summary>
    /// Sets <see cref="RecoveredState.FormerIdentity"/> if the identity was overwritten and the retained files still contain it.
    /// </summary>
    public static void Find(IDisk disk, StorageOptions storage, RecoveredState state)
    {
        try
        {
            RecoveredState past = state;
            for (int step = 0; step < MaxSteps && !IdentityOf(past).IsKnown && BeforeLastWrite(past) is { } zxid; step++)
                past = RetainedHistory.Load(disk, storage, new RestorePoint(zxid), CancellationToken.None).State;
            if (past != state && IdentityOf(past) is var found && found.Id != Guid.Empty)
                state.FormerIdentity = found;
        }
        catch (Exception e) when (e is BackupException or StorageException)
        {
            // The old files are purged or damaged. Startup does not need them, and a leader writes the identity if it is missing.
        }
    }

    private static IdentityView IdentityOf(RecoveredState state) =>
        EnsembleIdentity.Read(state.Tree, state.LastZxid) is { IsKnown: true } tree ? tree : state.FormerIdentity;

    /// <summary>
    /// The zxid just before the last write to the identity znode, or that write's own zxid if it starts an epoch. Null if the znode was
    /// written at most once, because the first write overwrote no identity.
    /// </summary>
    private static Zxid? BeforeLastWrite(RecoveredState state) =>
        state.Tree.Find(IdentityZnode.Path) is { Stat: { Version: > RestoredHistory.IdentityVersion } stat }
            ? new Zxid(new Zxid(stat.Mzxid).Counter > 1 ? stat.Mzxid - 1 : stat.Mzxid)
            : null;
}
