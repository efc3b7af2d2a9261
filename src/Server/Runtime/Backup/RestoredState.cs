using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Sessions;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Backup;

/// <summary>
/// Turns an old tree into the start of a new history. The epoch, the identity and the wait for new sessions are all part of the result, so
/// one snapshot file makes them durable together, and every member that has the file agrees on them.
/// </summary>
internal static class RestoredState
{
    /// <summary>Removes the sessions, their ephemeral znodes and the member list, and adds a new identity.</summary>
    /// <param name="tree">The tree, which is changed.</param>
    /// <param name="epoch">The new epoch.</param>
    /// <param name="holdMilliseconds">The longest timeout that an earlier session is known to have had.</param>
    /// <param name="wallMilliseconds">The current Unix time.</param>
    public static RecoveredState Create(DataTree tree, int epoch, int holdMilliseconds, long wallMilliseconds)
    {
        PersistedSession hold = new(RestoreHold.SessionId, Math.Max(holdMilliseconds, RestoreHold.MinMilliseconds));
        RecoveredState state = new(tree, [hold], Zxid.Create(epoch, 0));
        foreach (long owner in tree.Indexes.SessionsWithEphemerals())
            Apply(owner, new CloseSessionTransaction([]));
        Apply(0, EnsembleIdentity.Replace(Guid.NewGuid()));

        // The new ensemble must not adopt the member list of the old one.
        if (tree.Find(ReconfigOperation.ConfigPath) is { } members)
            tree.Overwrite(members, []);
        return state;

        void Apply(long session, TransactionRecord record) =>
            state.Replay(new Transaction(new TransactionHeader(session, 0, state.LastZxid.Next, wallMilliseconds), record, null));
    }

    /// <summary>Whether a state is a result of <see cref="Create"/>, without any later transaction.</summary>
    public static bool IsFresh(RecoveredState state) =>
        RestoreHold.Find(state.Sessions) is not null && EnsembleIdentity.Read(state.Tree, state.LastZxid).ChosenAt == state.LastZxid;

    /// <summary>The identity of the ensemble that a state belongs to, or <see cref="Guid.Empty"/>.</summary>
    public static Guid IdentityOf(RecoveredState state) => EnsembleIdentity.Read(state.Tree, state.LastZxid).Id;

    /// <summary>When the restore that produced a fresh state took place, in Unix milliseconds.</summary>
    public static long TimeOf(RecoveredState state) => state.Tree.Find(RestoredHistory.IdentityPath)?.Stat.Mtime ?? 0;

    /// <summary>The shortest wait for new sessions that a state records.</summary>
    public static TimeSpan HoldOf(RecoveredState state) => TimeSpan.FromMilliseconds(RestoreHold.Find(state.Sessions)?.TimeoutMilliseconds ?? 0);
}
