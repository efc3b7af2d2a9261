using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Operations;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>
/// The identity of an ensemble is the value of <c>/zookeeper</c>. Every kind of member replicates that value and keeps it in its snapshots,
/// so it is chosen only once, also in a mixed ensemble.
/// </summary>
internal static class EnsembleIdentity
{
    private const string Path = IdentityZnode.Path;
    private const int ChosenVersion = RestoredHistory.IdentityVersion;

    /// <inheritdoc cref="IdentityZnode.Read"/>
    public static IdentityView Read(DataTree tree, Zxid treeAt) => IdentityZnode.Read(tree, treeAt);

    /// <summary>Reads the identity from the tree, or returns the one that a client has overwritten.</summary>
    public static IdentityView Recall(CommittedState state, Zxid treeAt) =>
        Read(state.Tree, treeAt) is var tree && (tree.IsKnown || !state.FormerIdentity.IsKnown)
            ? tree
            : state.FormerIdentity with { TreeAt = treeAt };

    /// <summary>Prepares the transaction that chooses an identity; null if the znode has been written before.</summary>
    public static TransactionRecord? TryChoose(Guid id, PendingChanges pending) =>
        pending.Find(Path) is { Exists: true, Stat.Version: 0 } ? Set(IdentityZnode.FirstValue(id), ChosenVersion, pending) : null;

    /// <summary>
    /// Prepares the transaction that replaces a client's value with the identity. The version goes up, because a client would take a new
    /// first value for a restore.
    /// </summary>
    /// <param name="former">The identity that was overwritten, or <see cref="Guid.Empty"/> if this member does not know one.</param>
    /// <param name="pending">The leader's tree.</param>
    /// <returns>
    /// Null if no identity is known to have been there. The value is then the user's data, and a new identity would also lock out any
    /// member that still has an earlier one.
    /// </returns>
    public static TransactionRecord? TryRecover(Guid former, PendingChanges pending) =>
        former != Guid.Empty && pending.Find(Path) is { Exists: true, Stat.Version: > ChosenVersion and var version }
            ? Set(IdentityZnode.LaterValue(former, pending.Zxid), version + 1, pending)
            : null;

    /// <summary>The transaction that gives a restored tree a new identity, whatever the znode held before.</summary>
    public static TransactionRecord Replace(Guid id) =>
        new SetDataTransaction(OpCode.SetData, Path, IdentityZnode.FirstValue(id), ChosenVersion);

    private static SetDataTransaction Set(byte[] data, int version, PendingChanges pending)
    {
        pending.SetData(pending.Find(Path), data, version);
        return new SetDataTransaction(OpCode.SetData, Path, data, version);
    }
}
