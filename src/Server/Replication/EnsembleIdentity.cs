using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Operations;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>
/// Reads and assigns the ensemble identity: a GUID in the data of <c>/zookeeper</c> that tells this ensemble's data from another's. Apache
/// servers replicate and snapshot that data too, so the identity survives in an ensemble that includes them.
/// </summary>
internal static class EnsembleIdentity
{
    private const string Path = IdentityZnode.Path;
    private const int ChosenVersion = RestoredHistory.IdentityVersion;

    /// <inheritdoc cref="IdentityZnode.Read"/>
    public static IdentityView Read(DataTree tree, Zxid treeAt) => IdentityZnode.Read(tree, treeAt);

    /// <summary>Reads the identity from the tree. If a client has overwritten it, returns the identity that was there before.</summary>
    public static IdentityView Recall(CommittedState state, Zxid treeAt) =>
        Read(state.Tree, treeAt) is var tree && (tree.IsKnown || !state.FormerIdentity.IsKnown)
            ? tree
            : state.FormerIdentity with { TreeAt = treeAt };

    /// <summary>Prepares the transaction that assigns the first identity. Returns null if the znode has ever been written.</summary>
    public static TransactionRecord? TryChoose(Guid id, PendingChanges pending) =>
        pending.Find(Path) is { Exists: true, Stat.Version: 0 } ? Set(IdentityZnode.FirstValue(id), ChosenVersion, pending) : null;

    /// <summary>
    /// Prepares the transaction that puts the identity back after a client has overwritten it. The znode's version is incremented rather
    /// than reset, because clients would take a reset version to mean that the ensemble was restored from a backup.
    /// </summary>
    /// <param name="former">The identity that was overwritten, or <see cref="Guid.Empty"/> if this member does not know one.</param>
    /// <returns>
    /// Null if no earlier identity is known. No new identity is assigned in that case, because it would overwrite the client's data and
    /// lock out any member that still has an earlier identity.
    /// </returns>
    public static TransactionRecord? TryRecover(Guid former, PendingChanges pending) =>
        former != Guid.Empty && pending.Find(Path) is { Exists: true, Stat.Version: > ChosenVersion and var version }
            ? Set(IdentityZnode.LaterValue(former, pending.Zxid), version + 1, pending)
            : null;

    /// <summary>Creates the transaction that gives a tree restored from a backup a new identity, whatever the znode held before.</summary>
    public static TransactionRecord Replace(Guid id) =>
        new SetDataTransaction(OpCode.SetData, Path, IdentityZnode.FirstValue(id), ChosenVersion);

    private static SetDataTransaction Set(byte[] data, int version, PendingChanges pending)
    {
        pending.SetData(pending.Find(Path), data, version);
        return new SetDataTransaction(OpCode.SetData, Path, data, version);
    }
}
