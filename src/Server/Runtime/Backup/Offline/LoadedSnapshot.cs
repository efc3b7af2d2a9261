using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Backup;

/// <summary>A snapshot file whose checksums are correct, loaded into memory.</summary>
/// <param name="Content">The tree and the sessions.</param>
/// <param name="Reach">The last transaction that has left a trace. In a fuzzy snapshot of Apache's, it is later than the file's name.</param>
/// <param name="EndsAfterTree">Whether the file has no digest block, like one from ZooKeeper 3.5 or one that was truncated there.</param>
/// <param name="IsFuzzy">Whether the tree differs from the digest, so that only the log can complete it.</param>
internal sealed record LoadedSnapshot(LoadedTree Content, Zxid Reach, bool EndsAfterTree, bool IsFuzzy)
{
    /// <summary>The longest timeout of a session in the snapshot, in milliseconds.</summary>
    public int LongestTimeout => Content.Sessions.Select(static session => session.TimeoutMilliseconds).DefaultIfEmpty().Max();

    /// <exception cref="CorruptSnapshotException">The file is truncated or damaged.</exception>
    public static LoadedSnapshot Read(IDisk disk, SnapshotFile file, int maxEntryLength)
    {
        // The checksum comes first, so that no count or length from a damaged file is acted on.
        using (SnapshotFileReader verifier = new(disk, file.Path, maxEntryLength))
            verifier.Verify();

        using SnapshotFileReader reader = new(disk, file.Path, maxEntryLength);
        (LoadedTree content, SnapshotTrailer trailer) = StateRebuild.ReadSnapshot(reader, file);

        // The member list is stamped with the start of an epoch, which is not a transaction.
        Zxid trace = content.Tree.HighestZxid() is { Counter: > 0 } newest ? newest : Zxid.Zero;
        Zxid reach = ((Zxid[])[file.Last, trace, trailer.DigestZxid, trailer.LastZxid ?? Zxid.Zero]).Max();
        return new LoadedSnapshot(content, reach, !trailer.HasDigestBlock, trailer.HasDigest && (ulong)trailer.Digest != content.Tree.Digest);
    }

    /// <summary>The state, ready for the transactions after <paramref name="last"/>.</summary>
    public RecoveredState ToState(Zxid last) => new(Content.Tree, Content.Sessions, last);
}
