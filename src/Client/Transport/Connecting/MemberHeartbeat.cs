using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The contents of one of a member's <see cref="MemberHeartbeats"/>.</summary>
/// <param name="QuorumLostAt">When the member lost contact with its quorum, or null if it has contact.</param>
internal readonly record struct MemberHeartbeat(TimeSpan Timeout, TimeSpan? QuorumLostAt = null)
{
    public bool IsKnown => Timeout > TimeSpan.Zero;

    public static MemberHeartbeat Read(ref JuteReader reader, TimeSpan now)
    {
        var timeout = TimeSpan.FromMilliseconds(reader.ReadInt32());
        int withoutQuorum = reader.ReadInt32();
        return new(timeout, withoutQuorum > 0 ? now - TimeSpan.FromMilliseconds(withoutQuorum) : null);
    }
}
