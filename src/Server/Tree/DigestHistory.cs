namespace Coordination.Server.Tree;

/// <summary>The tree digest after one transaction.</summary>
/// <param name="Digest">The digest as a signed number, as Apache reports it.</param>
internal readonly record struct DigestEntry(long Zxid, long Digest);

/// <summary>
/// Keeps the tree digest of every 128th transaction, up to the newest 1,024. Comparing them shows where two servers diverged. The interval
/// and limit match Apache's, so both servers record the same transactions.
/// </summary>
internal sealed class DigestHistory
{
    private const int Interval = 128;
    private const int Limit = 1024;

    private readonly Queue<DigestEntry> _entries = new();

    /// <summary>Records the digest after an applied transaction, if its zxid is a multiple of the interval.</summary>
    public void Applied(long zxid, ulong digest)
    {
        if (zxid % Interval != 0)
            return;

        if (_entries.Count == Limit)
            _entries.Dequeue();
        _entries.Enqueue(new DigestEntry(zxid, (long)digest));
    }

    /// <summary>Returns the recorded digests in zxid order.</summary>
    public DigestEntry[] Newest() => [.. _entries];
}
