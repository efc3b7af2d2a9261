namespace Coordination.Protocol;

/// <summary>
/// A protocol extension that saves the next holder of a lock one round trip. After a client has sent an <c>exists</c> for
/// <see cref="OptInPath"/>, a Coordination server may append the parent's <see cref="GetChildren2Response"/> to delete events on that
/// connection. Other servers treat the request as an ordinary read.
/// </summary>
internal static class SiblingEvents
{
    /// <summary>The path that a client reads to ask for the extension. No znode has to exist there.</summary>
    public const string OptInPath = "/zookeeper/coordination/sibling-events";
}
