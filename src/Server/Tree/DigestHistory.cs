namespace Coordination.Server.Tree;

/// <summary>The tree digest after one transaction.</summary>
/// <param name="Digest">The digest as a signed number, as Apache reports it.</param>
internal readonly record struct DigestEntry(long Zxid, long Digest);

/// <summary>
/// Keeps the tree digest after every 128th transaction, up to 1,024 digests. Comparing the digests of two servers shows where they
/// diverged. Apache uses the same interval and limit, so it records the same zxids.
/// </summary>
internal sealed class DigestHistory
{
    private const int Interval = 128;
    private const int Limit = 1024;

    private readonly List<DigestEntry> _entries = [];

    /// <summary>Records the digest after an applied transaction, if its zxid is a multiple of the interval.</summary>
    public void Applied(long zxid, ulong digest)
    {
        if (zxid % Interval != 0)
            return;

        if (_entries.Count == Limit)
            _entries.RemoveAt(0);
        _entries.Add(new DigestEntry(zxid, (long)digest));
    }

    public void RemoveSince(long zxid) => _entries.RemoveAll(entry => entry.Zxid >= zxid);

    public DigestEntry[] Newest() => [.. _entries];
}
