using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;

namespace Coordination.Server.Runtime.Persistence;

/// <summary>Searches the retained history for an identity that a client overwrote before the newest snapshot.</summary>
internal static class OverwrittenIdentity
{
    /// <summary>Each step rebuilds a whole tree, which delays the start.</summary>
    private const int MaxSteps = 4;

    /// <summary>Sets <see cref="RecoveredState.FormerIdentity"/> if the state needs it and the files have it.</summary>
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
            // The files are purged or damaged. The start does not need them, and a leader without an identity logs that.
        }
    }

    private static IdentityView IdentityOf(RecoveredState state) =>
        EnsembleIdentity.Read(state.Tree, state.LastZxid) is { IsKnown: true } tree ? tree : state.FormerIdentity;

    /// <summary>Null after the first write, which overwrote no identity. An epoch's first transaction is replayed itself.</summary>
    private static Zxid? BeforeLastWrite(RecoveredState state) =>
        state.Tree.Find(IdentityZnode.Path) is { Stat: { Version: > RestoredHistory.IdentityVersion } stat }
            ? new Zxid(new Zxid(stat.Mzxid).Counter > 1 ? stat.Mzxid - 1 : stat.Mzxid)
            : null;
}
