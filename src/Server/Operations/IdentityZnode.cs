using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Tree;

namespace Coordination.Server.Operations;

/// <summary>
/// Stores the ensemble identity, a GUID that tells this ensemble's data from another's, in <c>/zookeeper</c>. The stored GUID is valid only
/// if it was the znode's first write, or if it is followed by the zxid that wrote it. A value that a tool copied over it from another
/// ensemble meets neither rule and is ignored. Release 0.1.1 knows only the first rule.
/// </summary>
internal static class IdentityZnode
{
    public const string Path = RestoredHistory.IdentityPath;

    private static ReadOnlySpan<byte> Prefix => "ensemble="u8;

    /// <summary>Formats an identity for the first write to the znode.</summary>
    public static byte[] FirstValue(Guid id) => [.. Prefix, .. Encoding.ASCII.GetBytes(id.ToString("N"))];

    /// <summary>Formats an identity for any write but the znode's first. The value is valid only if that write gets this zxid.</summary>
    public static byte[] LaterValue(Guid id, Zxid zxid) =>
        [.. FirstValue(id), .. Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $" zxid={zxid.Value:x}"))];

    /// <summary>Returns the identity in the znode, or <see cref="Guid.Empty"/>.</summary>
    public static Guid Parse(ReadOnlySpan<byte> data, in PersistedStat stat) =>
        data.StartsWith(Prefix) && Utf8Parser.TryParse(data[Prefix.Length..], out Guid id, out _, 'N')
        && (stat.Version == RestoredHistory.IdentityVersion || data.SequenceEqual(LaterValue(id, new Zxid(stat.Mzxid))))
            ? id
            : Guid.Empty;

    /// <summary>Reads the identity from a tree whose last transaction is <paramref name="treeAt"/>.</summary>
    public static IdentityView Read(DataTree tree, Zxid treeAt)
    {
        if (tree.Find(Path) is not { } znode)
            return default;

        PersistedStat stat = znode.Stat;
        if (stat.Version == 0 && znode.Data.Length == 0)
            return new IdentityView(IsKnown: true, Guid.Empty, Zxid.Zero, treeAt);

        Guid id = Parse(znode.Data.Span, stat);
        return id == Guid.Empty ? default : new IdentityView(IsKnown: true, id, new Zxid(stat.Mzxid), treeAt);
    }

    /// <summary>
    /// Whether a client may set the data of <c>/zookeeper</c>. A standalone server allows it, as Apache does, unless the write would create
    /// or overwrite an identity. An ensemble never allows it.
    /// </summary>
    public static bool MaySet(in ZnodeView znode, ReadOnlySpan<byte> data, PendingChanges pending) =>
        pending.Ensemble is null && !znode.Data.Span.StartsWith(Prefix) && !data.StartsWith(Prefix);
}
