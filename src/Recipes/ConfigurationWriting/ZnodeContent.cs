using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>A znode's content before a change. Restoring the raw bytes preserves key casing, comments and encoding.</summary>
/// <param name="Data">The data, or null if the znode did not exist.</param>
/// <param name="Acl">The znode's ACL, if it is known.</param>
/// <param name="Zxid">A zxid at which the znode existed. A znode at the same path with a later czxid has been re-created since.</param>
internal sealed record ZnodeContent(byte[]? Data, IReadOnlyList<Acl>? Acl, long Zxid = 0)
{
    public static ZnodeContent Missing { get; } = new(Data: null, Acl: null);

    /// <summary>The ACL that governed the znode, if its own was the open ACL.</summary>
    public InheritedAcl? Inherited { get; init; }

    /// <summary>Serializes znodes in gzip format. Paths are relative to the root, so that clients with any chroot can use them.</summary>
    public static ReadOnlyMemory<byte> Serialize(ZnodePath root, IEnumerable<KeyValuePair<ZnodePath, ZnodeContent>> znodes)
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream, Encoding.UTF8);
        foreach ((ZnodePath path, ZnodeContent content) in znodes)
        {
            writer.Write(RolloutPaths.Relative(path, root).Value);
            writer.Write(content.Data?.Length ?? -1);
            writer.Write(content.Data ?? []);
        }

        return ZnodeData.Gzip(stream.ToArray());
    }

    /// <returns>The data of each znode, or null if the input is damaged.</returns>
    public static Dictionary<ZnodePath, byte[]?>? TryDeserialize(ZnodePath root, ReadOnlyMemory<byte> serialized)
    {
        try
        {
            using var stream = new MemoryStream(ZnodeData.Gunzip(serialized).ToArray());
            using var reader = new BinaryReader(stream, Encoding.UTF8);
            Dictionary<ZnodePath, byte[]?> znodes = [];
            while (stream.Position < stream.Length)
            {
                (string relative, int length) = (reader.ReadString(), reader.ReadInt32());
                if (ZnodePath.Violation(relative) is not null || RolloutPaths.IsReserved(relative) || length > stream.Length - stream.Position)
                    return null;
                znodes[relative == "/" ? root : root / relative] = length < 0 ? null : reader.ReadBytes(length);
            }

            return znodes;
        }
        catch (Exception e) when (e is InvalidDataException or IOException or FormatException)
        {
            return null;
        }
    }
}
