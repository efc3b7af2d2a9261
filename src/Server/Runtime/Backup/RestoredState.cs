using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Sessions;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Backup;

/// <summary>
/// Turns a backed-up tree into the start of a new history. The result includes the new epoch, the ensemble identity and the
/// <see cref="RestoreHold"/>, so one snapshot file persists them atomically, and every member with that file agrees on them.
/// </summary>
internal static class RestoredState
{
    /// <summary>Removes the sessions, their ephemeral znodes and the member list in place, and adds a new ensemble identity.</summary>
    /// <param name="holdMilliseconds">The longest known timeout of a session from before the restore.</param>
    /// <param name="revokedKeys">The keys that newer data revokes. They are added, so that going back in time does not readmit them.</param>
    public static RecoveredState Create(
        DataTree tree, int epoch, int holdMilliseconds, long wallMilliseconds, IEnumerable<string>? revokedKeys = null)
    {
        PersistedSession hold = new(RestoreHold.SessionId, Math.Max(holdMilliseconds, RestoreHold.MinMilliseconds));
        RecoveredState state = new(tree, [hold], Zxid.Create(epoch, 0));
        foreach (long owner in tree.Indexes.SessionsWithEphemerals())
            Apply(owner, new CloseSessionTransaction([]));
        foreach (string key in revokedKeys ?? [])
        {
            CreateIfMissing(RevocationList.Path);
            CreateIfMissing(RevocationList.PathOf(key));
        }

        Apply(0, EnsembleIdentity.Replace(Guid.NewGuid()));

        // The new ensemble must not adopt the member list of the old one.
        if (tree.Find(ReconfigOperation.ConfigPath) is { } members)
            tree.Overwrite(members, []);
        return state;

        void CreateIfMissing(string path)
        {
            if (tree.Find(path) is null)
                Apply(0, new CreateTransaction(OpCode.Create, path, [], AclTable.OpenList, ephemeral: false, parentCversion: -1));
        }

        void Apply(long session, TransactionRecord record) =>
            state.Replay(new Transaction(new TransactionHeader(session, 0, state.LastZxid.Next, wallMilliseconds), record, null));
    }

    /// <summary>Whether a state was just restored: it comes from <see cref="Create"/>, and no transaction has been applied since.</summary>
    public static bool IsFresh(RecoveredState state) =>
        RestoreHold.Find(state.Sessions) is not null && EnsembleIdentity.Read(state.Tree, state.LastZxid).ChosenAt == state.LastZxid;

    /// <summary>The identity of the ensemble that a state belongs to, or <see cref="Guid.Empty"/>.</summary>
    public static Guid IdentityOf(RecoveredState state) => EnsembleIdentity.Read(state.Tree, state.LastZxid).Id;

    /// <summary>The time of the restore that produced a state for which <see cref="IsFresh"/> is true, in Unix milliseconds.</summary>
    public static long TimeOf(RecoveredState state) => state.Tree.Find(RestoredHistory.IdentityPath)?.Stat.Mtime ?? 0;

    /// <summary>The minimum time for which a restored state blocks new sessions. See <see cref="RestoreHold"/>.</summary>
    public static TimeSpan HoldOf(RecoveredState state) => TimeSpan.FromMilliseconds(RestoreHold.Find(state.Sessions)?.TimeoutMilliseconds ?? 0);
}
