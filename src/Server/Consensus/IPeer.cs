using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>The replica's interface to atomic broadcast. Proposals are opaque bytes, and are committed in consecutive zxid order.</summary>
internal interface IPeer
{
    /// <summary>The zxid of the last proposal.</summary>
    Zxid LastProposed { get; }

    Zxid LastCommitted { get; }

    /// <summary>Whether this server leads, and neither a leadership transfer nor the end of the epoch blocks proposals.</summary>
    bool MayPropose { get; }

    bool LeadsWithoutQuorum { get; }

    /// <summary>Whether too few servers have free disk space to commit client writes.</summary>
    bool RefusesWrites { get; }

    /// <summary>When <see cref="Tick"/> next has work; <see cref="long.MaxValue"/> if no timer is running.</summary>
    long NextTickAt { get; }

    /// <summary>Starts an iteration of the event loop. <paramref name="now"/> is the monotonic time in milliseconds.</summary>
    void BeginIteration(long now);

    void Tick();

    /// <summary>Reports whether this server's disk is nearly full, so that only the reserved space is left.</summary>
    void SetDiskFull(bool isFull);

    /// <summary>Proposes the entry that was just added to <see cref="ZabOutbox.Log"/>.</summary>
    /// <param name="zxid">The zxid after <see cref="LastProposed"/>.</param>
    /// <param name="entry">The serialized transaction, which is copied if needed.</param>
    void Propose(Zxid zxid, ReadOnlySpan<byte> entry);

    /// <summary>Reports that this server has fsynced every entry up to a zxid. This can commit proposals.</summary>
    void Persisted(Zxid zxid);

    /// <summary>Takes the next committed entry. On an ensemble member, it may not be on the local disk yet.</summary>
    /// <param name="zxid">The entry's zxid.</param>
    /// <param name="entry">The serialized transaction. Empty on a standalone server, where the replica still has every proposal.</param>
    bool TryDeliver(out Zxid zxid, out ReadOnlySpan<byte> entry);
}
