using System.Buffers.Text;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Operations;
using Coordination.Server.Tree;

namespace Coordination.Server.Replication;

/// <summary>
/// The identity of an ensemble is the first value ever written to <c>/zookeeper</c>. Every kind of member replicates that value and keeps it
/// in its snapshots, so it is chosen only once, also in a mixed ensemble. A later value, such as one copied from another ensemble, is no
/// identity.
/// </summary>
internal static class EnsembleIdentity
{
    private const string Path = RestoredHistory.IdentityPath;
    private const int ChosenVersion = RestoredHistory.IdentityVersion;

    private static ReadOnlySpan<byte> Prefix => "ensemble="u8;

    /// <summary>Reads the identity from a tree whose last transaction is <paramref name="treeAt"/>.</summary>
    public static IdentityView Read(DataTree tree, Zxid treeAt)
    {
        if (tree.Find(Path) is not { } znode)
            return default;

        PersistedStat stat = znode.Stat;
        if (stat.Version == 0 && znode.Data.Length == 0)
            return new IdentityView(IsKnown: true, Guid.Empty, Zxid.Zero, treeAt);

        ReadOnlySpan<byte> data = znode.Data.Span;
        return stat.Version == ChosenVersion && data.StartsWith(Prefix) && Utf8Parser.TryParse(data[Prefix.Length..], out Guid id, out _, 'N')
            ? new IdentityView(IsKnown: true, id, new Zxid(stat.Mzxid), treeAt)
            : default;
    }

    /// <summary>Prepares the transaction that chooses an identity; null if the znode has been written before.</summary>
    public static TransactionRecord? TryChoose(Guid id, PendingChanges pending)
    {
        ZnodeView znode = pending.Find(Path);
        if (!znode.Exists || znode.Stat.Version != 0)
            return null;

        byte[] data = ValueOf(id);
        pending.SetData(znode, data, ChosenVersion);
        return new SetDataTransaction(OpCode.SetData, Path, data, ChosenVersion);
    }

    /// <summary>The transaction that gives a restored tree a new identity, whatever the znode held before.</summary>
    public static TransactionRecord Replace(Guid id) => new SetDataTransaction(OpCode.SetData, Path, ValueOf(id), ChosenVersion);

    private static byte[] ValueOf(Guid id) => [.. Prefix, .. Encoding.ASCII.GetBytes(id.ToString("N"))];
}
