using System.Text;
using System.Text.Unicode;
using Coordination.Protocol;

namespace Coordination.Server.Tree;

/// <summary>
/// Decodes the body of a snapshot written by <see cref="TreeSnapshot"/> or Apache: sessions, ACLs and znodes. It does not touch a tree, so
/// another thread can insert the decoded znodes while it continues reading.
/// </summary>
/// <param name="input">Must be positioned after the file header. It is left positioned at the first checksum.</param>
internal sealed class SnapshotDecoder(ISnapshotInput input)
{
    private const string Terminator = "/";
    private byte[] _path = new byte[256];

    public long SizeHint => input.SizeHint;

    /// <summary>Reads the sessions, which come first.</summary>
    /// <exception cref="JuteFormatException">The content is not a valid snapshot.</exception>
    public List<PersistedSession> ReadSessions()
    {
        int count = input.ReadInt32();
        if (count < 0)
            throw Invalid(Invariant($"invalid session count {count}"));

        // Do not preallocate from the count, which may be damaged.
        var sessions = new List<PersistedSession>();
        for (int i = 0; i < count; i++)
            sessions.Add(new PersistedSession(input.ReadInt64(), input.ReadInt32()));
        return sessions;
    }

    /// <summary>Reads the ACLs, which follow the sessions.</summary>
    public void ReadAcls(AclTable table)
    {
        int count = input.ReadInt32();
        for (int i = 0; i < count; i++)
        {
            long id = input.ReadInt64();
            int entries = input.ReadInt32();
            var list = new List<Acl>();
            for (int j = 0; j < entries; j++)
                list.Add(new Acl((Permissions)input.ReadInt32(), input.ReadString(), input.ReadString()));
            table.Restore(id, [.. list]);
        }
    }

    /// <summary>Reads znodes into a batch until it is full.</summary>
    /// <returns>False at the end of the znodes. The batch can still contain some.</returns>
    public bool ReadZnodes(SnapshotPart part)
    {
        while (!part.IsFull)
        {
            if (!ReadZnode(part))
                return false;
        }

        return true;
    }

    private bool ReadZnode(SnapshotPart part)
    {
        ReadOnlySpan<byte> text = input.ReadSpan(out bool isNull);
        if (isNull)
            throw Invalid("a znode has no path");

        Span<char> space = part.GetPathBuffer(text.Length);
        ReadOnlySpan<char> path = space[..Encoding.UTF8.GetChars(text, space)];
        if (path is Terminator)
            return false;

        ReadOnlySpan<byte> bytes = Keep(text, path);
        ReadOnlySpan<byte> data = part.KeepData(input.ReadSpan(out bool hasNone));
        long aclId = input.ReadInt64();
        PersistedStat stat = ReadStat();
        part.Add(path.Length, data.Length, !hasNone, aclId, stat, TreeDigest.OfZnode(bytes, data, stat));
        return true;
    }

    /// <summary>Copies the path as the tree will store it: the file's bytes, re-encoded if they are not valid UTF-8.</summary>
    private ReadOnlySpan<byte> Keep(ReadOnlySpan<byte> text, ReadOnlySpan<char> path)
    {
        bool isValid = Utf8.IsValid(text);
        int size = isValid ? text.Length : Encoding.UTF8.GetByteCount(path);
        if (size > _path.Length)
            _path = new byte[size * 2];
        if (isValid)
            text.CopyTo(_path);
        else
            Encoding.UTF8.GetBytes(path, _path);
        return _path.AsSpan(0, size);
    }

    private PersistedStat ReadStat() => new()
    {
        Czxid = input.ReadInt64(),
        Mzxid = input.ReadInt64(),
        Ctime = input.ReadInt64(),
        Mtime = input.ReadInt64(),
        Version = input.ReadInt32(),
        Cversion = input.ReadInt32(),
        Aversion = input.ReadInt32(),
        EphemeralOwner = input.ReadInt64(),
        Pzxid = input.ReadInt64(),
    };

    /// <summary>Creates the exception for invalid content that checksums do not detect.</summary>
    public static JuteFormatException Invalid(string detail) =>
        new(JuteError.InvalidValue, 0, $"The snapshot is damaged: {detail}.");
}
