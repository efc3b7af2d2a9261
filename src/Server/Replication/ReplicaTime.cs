namespace Coordination.Server.Replication;

/// <summary>The time of a turn, which the core takes as an input.</summary>
/// <param name="MonotonicMilliseconds">Used for timeouts. It never decreases within a process.</param>
/// <param name="WallMilliseconds">Unix time, used for the ctime and mtime that clients see.</param>
/// <param name="PeerOffset">
/// How far the clock of the consensus protocol is ahead of the monotonic time. It is 0 unless the server has a manual clock. Elections must
/// proceed while such a clock is paused, so the protocol then runs in real time.
/// </param>
internal readonly record struct ReplicaTime(long MonotonicMilliseconds, long WallMilliseconds, long PeerOffset = 0)
{
    /// <summary>The time of the consensus protocol.</summary>
    public long PeerMilliseconds => MonotonicMilliseconds + PeerOffset;

    /// <summary>Converts a deadline of the consensus protocol to monotonic milliseconds.</summary>
    public long FromPeer(long deadline) => deadline == long.MaxValue ? deadline : deadline - PeerOffset;
}
