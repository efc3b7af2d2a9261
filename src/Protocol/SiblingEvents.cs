namespace Coordination.Protocol;

/// <summary>
/// A protocol extension that saves the next holder of a lock one round trip, by including the remaining siblings in a delete event. A
/// client opts in by sending an <c>exists</c> for <see cref="OptInPath"/>. A Coordination server may then append the parent's
/// <see cref="GetChildren2Response"/> to delete events on that connection. Other servers treat the <c>exists</c> as an ordinary read.
/// </summary>
internal static class SiblingEvents
{
    /// <summary>The path that a client reads to ask for the extension. No znode has to exist there.</summary>
    public const string OptInPath = "/zookeeper/coordination/sibling-events";
}
