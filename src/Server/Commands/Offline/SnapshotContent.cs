using Coordination.Protocol;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Commands;

/// <summary>A znode in a snapshot.</summary>
/// <param name="Path">The path, which is empty for the root.</param>
/// <param name="AclId">The key of its ACL in the snapshot's table, or -1 for the open ACL.</param>
internal readonly record struct SnapshotZnode(string Path, byte[]? Data, long AclId, PersistedStat Stat);

/// <summary>Reads a snapshot sequentially and passes each item to a callback, so only one item is in memory at a time.</summary>
internal sealed class SnapshotContent
{
    public Action<long, int>? Session { get; init; }

    public Action<long, IReadOnlyList<Acl>>? AccessList { get; init; }

    public Action<SnapshotZnode>? Znode { get; init; }

    public int Sessions { get; private set; }

    public long Znodes { get; private set; }

    /// <summary>Reads the whole snapshot and checks its checksums.</summary>
    /// <returns>The trailer after the znodes.</returns>
    /// <exception cref="CorruptSnapshotException">The snapshot is damaged.</exception>
    public SnapshotTrailer Read(SnapshotFileReader reader)
    {
        Sessions = reader.ReadInt32();
        for (int i = 0; i < Sessions; i++)
        {
            long id = reader.ReadInt64();
            int timeout = reader.ReadInt32();
            Session?.Invoke(id, timeout);
        }

        int lists = reader.ReadInt32();
        for (int i = 0; i < lists; i++)
            ReadAccessList(reader);
        while (reader.ReadString() is { } path && path != "/")
            ReadZnode(reader, path);
        return reader.Complete();
    }

    private void ReadAccessList(SnapshotFileReader reader)
    {
        long id = reader.ReadInt64();
        int count = reader.ReadInt32();
        List<Acl> entries = [];
        for (int i = 0; i < count; i++)
        {
            Permissions permissions = (Permissions)reader.ReadInt32();
            entries.Add(new Acl(permissions, reader.ReadString(), reader.ReadString()));
        }

        AccessList?.Invoke(id, entries);
    }

    private void ReadZnode(SnapshotFileReader reader, string path)
    {
        byte[]? data = reader.ReadBuffer();
        long acl = reader.ReadInt64();
        PersistedStat stat = new()
        {
            Czxid = reader.ReadInt64(),
            Mzxid = reader.ReadInt64(),
            Ctime = reader.ReadInt64(),
            Mtime = reader.ReadInt64(),
            Version = reader.ReadInt32(),
            Cversion = reader.ReadInt32(),
            Aversion = reader.ReadInt32(),
            EphemeralOwner = reader.ReadInt64(),
            Pzxid = reader.ReadInt64(),
        };
        Znodes++;
        Znode?.Invoke(new SnapshotZnode(path, data, acl, stat));
    }
}
