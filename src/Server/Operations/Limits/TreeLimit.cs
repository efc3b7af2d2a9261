namespace Coordination.Server.Operations;

/// <summary>The memory that the tree may use: this server's own limit, unless another voter has a smaller one.</summary>
internal sealed class TreeLimit(long ownBytes, long ownReserveBytes)
{
    /// <summary>The voter with the smallest limit, or null if none has less than this server.</summary>
    public VoterLimit? Smallest { get; set; }

    public long OwnBytes => ownBytes;

    public long Bytes => Smallest?.Bytes ?? ownBytes;

    /// <summary>The size of the <see cref="GrowthReserve"/>.</summary>
    public long ReserveBytes => Smallest?.ReserveBytes ?? ownReserveBytes;
}

/// <summary>The limits that follow from the memory of another member.</summary>
internal sealed record VoterLimit(long Sid, long Bytes, long ReserveBytes);
