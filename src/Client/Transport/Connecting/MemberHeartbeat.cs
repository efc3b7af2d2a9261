using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>The contents of one of a member's <see cref="MemberHeartbeats"/>.</summary>
/// <param name="AnswersProbes">Whether the member understands <see cref="ServingProbe"/>.</param>
/// <param name="QuorumLostAt">When the member lost contact with its quorum, or null if it has contact or does not say.</param>
internal readonly record struct MemberHeartbeat(TimeSpan Timeout, bool AnswersProbes = false, TimeSpan? QuorumLostAt = null)
{
    public bool IsKnown => Timeout > TimeSpan.Zero;

    public static MemberHeartbeat Read(ref JuteReader reader, TimeSpan now)
    {
        var timeout = TimeSpan.FromMilliseconds(reader.ReadInt32());
        if (reader.Remaining == 0)
            return new(timeout);

        int withoutQuorum = reader.ReadInt32();
        return new(timeout, AnswersProbes: true, withoutQuorum > 0 ? now - TimeSpan.FromMilliseconds(withoutQuorum) : null);
    }
}
