using Coordination.Protocol;

namespace Coordination.Server.Consensus;

/// <summary>
/// Chooses the server from which an observer receives commits: a follower (an observer master) or the leader. Observers start at different
/// followers to spread the load, try the next follower after a failure, and connect to the leader when all have failed.
/// </summary>
internal sealed class MasterChoice(long own)
{
    private int _failures;
    private uint _rotation;

    /// <summary>Returns the next follower to try, or null to connect to the leader.</summary>
    /// <param name="mayServe">Whether a voter may be reachable. The previous leader usually is not.</param>
    public long? Next(QuorumConfiguration configuration, long leader, Predicate<long> mayServe)
    {
        long[] followers = [.. configuration.Members
            .Where(member => member.IsParticipant && member.Id != leader && mayServe(member.Id)).Select(static member => member.Id).Order()];
        return _failures % (followers.Length + 1) == followers.Length
            ? null
            : followers[(int)(((ulong)own + _rotation) % (uint)followers.Length)];
    }

    /// <summary>Records that the master has synchronized this observer.</summary>
    public void Succeed() => _failures = 0;

    /// <summary>
    /// Moves on to the next follower after a working connection has ended. No failure is counted, because the usual cause is that the
    /// follower lost its leader.
    /// </summary>
    public void RotateMaster() => _rotation++;

    /// <summary>Records that the master was unreachable or did not synchronize this observer.</summary>
    public void Fail()
    {
        _failures++;
        _rotation++;
    }
}
