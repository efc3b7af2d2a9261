namespace Coordination.Server.Consensus.Leading;

/// <summary>
/// Records which members' disks are nearly full, and how much of their reserve writes have used. It outlives links and leaderships, so that
/// a reconnect or an election does not renew the allowance.
/// </summary>
internal sealed class FullDisks
{
    private readonly SortedSet<long> _members = [];

    /// <summary>Since when the members with free space have not been a quorum, or null.</summary>
    public long? NoQuorumWithSpaceSince { get; set; }

    /// <summary>The bytes proposed during the shortage.</summary>
    public long Used { get; set; }

    /// <summary>Whether a member's last report was a full disk.</summary>
    public bool Contains(long sid) => _members.Contains(sid);

    /// <summary>
    /// Records a member's report. A disk is reported free only with a margin that covers the allowance, so that report renews it.
    /// </summary>
    public void Observe(long sid, bool isFull)
    {
        if (isFull)
        {
            _members.Add(sid);
        }
        else if (_members.Remove(sid))
        {
            Used = 0;
            if (_members.Count == 0)
                NoQuorumWithSpaceSince = null;
        }
    }
}
