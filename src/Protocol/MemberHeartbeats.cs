namespace Coordination.Protocol;

/// <summary>
/// A protocol extension that lets a client tell a slow member from a silent one. A client opts in by sending an <c>exists</c> for
/// <see cref="OptInPath"/>. A Coordination member then sends one heartbeat at once, and more while the client's requests wait. A heartbeat
/// is a reply header with <see cref="Xid"/>, followed by the member's heartbeat timeout and by how long the member has had no contact with
/// a quorum, both in milliseconds.
/// </summary>
internal static class MemberHeartbeats
{
    public const string OptInPath = "/zookeeper/coordination/heartbeats";

    public const int Xid = -64;
}
