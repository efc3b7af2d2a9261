namespace Coordination.Server.Replication;

/// <summary>The time of a loop iteration, which the replica takes as an input.</summary>
/// <param name="MonotonicMilliseconds">Used for timeouts. It never decreases within a process.</param>
/// <param name="WallMilliseconds">Unix time, used for the ctime and mtime that clients see.</param>
/// <param name="PeerOffset">
/// How far the consensus clock is ahead of the monotonic time. It is 0 unless the server has a manual clock. Consensus then runs in real
/// time, because elections must proceed while the manual clock is paused.
/// </param>
internal readonly record struct ReplicaTime(long MonotonicMilliseconds, long WallMilliseconds, long PeerOffset = 0)
{
    public long PeerMilliseconds => MonotonicMilliseconds + PeerOffset;

    /// <summary>Converts a deadline of the consensus protocol to monotonic milliseconds.</summary>
    public long FromPeer(long deadline) => deadline == long.MaxValue ? deadline : deadline - PeerOffset;
}
