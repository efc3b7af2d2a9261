namespace Coordination.Protocol;

/// <summary>
/// A protocol extension for clients that recover from a rejected <c>setWatches</c>. A client opts in by sending an <c>exists</c> for
/// <see cref="OptInPath"/>. A Coordination server disconnects other clients, because they would wait forever for the events.
/// </summary>
internal static class RejectedWatches
{
    public const string OptInPath = "/zookeeper/coordination/rejected-watches";

    /// <summary>The number of watches that a connection gets even when their memory is full, so that it can wait for locks.</summary>
    public const int Guaranteed = 16;
}
