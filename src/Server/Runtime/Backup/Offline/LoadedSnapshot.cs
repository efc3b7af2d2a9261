using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Backup;

/// <summary>A snapshot file whose checksums are correct, loaded into memory.</summary>
/// <param name="Reach">The highest zxid that appears in the snapshot. In a fuzzy snapshot, it can exceed the zxid in the file name.</param>
/// <param name="EndsAfterTree">Whether the file has no digest block, because it is from ZooKeeper 3.5 or was truncated.</param>
/// <param name="IsFuzzy">Whether the tree does not match the digest, so that the log must be replayed to make it consistent.</param>
internal sealed record LoadedSnapshot(LoadedTree Content, Zxid Reach, bool EndsAfterTree, bool IsFuzzy)
{
    /// <summary>The longest timeout of a session in the snapshot, in milliseconds.</summary>
    public int LongestTimeout => Content.Sessions.Select(static session => session.TimeoutMilliseconds).DefaultIfEmpty().Max();

    /// <exception cref="CorruptSnapshotException">The file is truncated or damaged.</exception>
    public static LoadedSnapshot Read(IDisk disk, SnapshotFile file, int maxEntryLength)
    {
        // Verify the checksum before parsing, so that the parser never uses a corrupt count or length.
        using (SnapshotFileReader verifier = new(disk, file.Path, maxEntryLength))
            verifier.Verify();

        using SnapshotFileReader reader = new(disk, file.Path, maxEntryLength);
        (LoadedTree content, SnapshotTrailer trailer) = StateRebuild.ReadSnapshot(reader, file);

        // Ignore a zxid with a counter of 0. The config znode can carry such a zxid, but it marks an epoch's start and not a transaction.
        Zxid trace = content.Tree.HighestZxid() is { Counter: > 0 } newest ? newest : Zxid.Zero;
        Zxid reach = ((Zxid[])[file.Last, trace, trailer.DigestZxid, trailer.LastZxid ?? Zxid.Zero]).Max();
        return new LoadedSnapshot(content, reach, !trailer.HasDigestBlock, trailer.HasDigest && (ulong)trailer.Digest != content.Tree.Digest);
    }

    public RecoveredState ToState(Zxid last) => new(Content.Tree, Content.Sessions, last);
}
