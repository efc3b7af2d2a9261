using System.Buffers.Binary;
using Coordination.Protocol;

namespace Coordination.Server.Consensus.Integrity;

/// <summary>Captures this member's tree digest at the zxid that the leader requests, and reports digest mismatches to the leader.</summary>
internal sealed class DigestProbe(ZabOutbox outbox, HistoryGuard guard)
{
    private static readonly Zxid Never = new(long.MaxValue);

    private (Zxid Zxid, ulong Digest)? _tree;
    private Zxid _wantedAt = Never;
    private PeerLink? _leader;
    private bool _hasReported;

    /// <summary>The digest at the requested zxid, or null until the tree has reached that zxid.</summary>
    public ulong? ReportedDigest { get; private set; }

    /// <summary>Whether a digest mismatch has occurred since the last call to <see cref="Ask"/>.</summary>
    public bool HasMismatch { get; private set; }

    public void Applied(Zxid zxid, ulong digest)
    {
        _tree = (zxid, digest);
        if (zxid == _wantedAt)
            Reply(digest);
    }

    /// <summary>Reports that the tree does not match the digest in a transaction.</summary>
    public void Mismatch()
    {
        HasMismatch = true;
        if (_hasReported || _leader is not { IsClosed: false } link)
            return;

        _hasReported = true;
        IntegrityPackets.Send(outbox, link, IntegrityPackets.Mismatch, QuorumPacketWriter.NoZxid);
    }

    /// <summary>Requests the tree's digest at its current zxid or a future one.</summary>
    /// <param name="leader">The link on which to send the digest; null if this member is the leader.</param>
    public void Ask(Zxid zxid, PeerLink? leader)
    {
        (_wantedAt, _leader, ReportedDigest, HasMismatch, _hasReported) = (zxid, leader, null, false, false);
        if (_tree is { } tree && tree.Zxid == zxid)
            Reply(tree.Digest);
    }

    private void Reply(ulong digest)
    {
        ReportedDigest = digest;
        if (_leader is { IsClosed: false } link)
        {
            byte[] data = new byte[sizeof(ulong) + 1];
            BinaryPrimitives.WriteUInt64BigEndian(data, digest);
            data[^1] = (byte)(guard.Has(HistoryTraits.Copy) ? 1 : 0);
            IntegrityPackets.Send(outbox, link, IntegrityPackets.Digest, _wantedAt, data);
        }

        _wantedAt = Never;
    }
}
