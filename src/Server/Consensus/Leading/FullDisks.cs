namespace Coordination.Server.Consensus.Leading;

/// <summary>
/// Records which members' disks are nearly full, and how much of the disk reserve writes have used. The state survives reconnects and
/// elections, so that neither resets <see cref="Used"/>.
/// </summary>
internal sealed class FullDisks
{
    private readonly SortedSet<long> _members = [];

    /// <summary>When the members with free disk space stopped forming a quorum, or null while they form one.</summary>
    public long? NoQuorumWithSpaceSince { get; set; }

    /// <summary>The bytes proposed while the members with free disk space did not form a quorum.</summary>
    public long Used { get; set; }

    public bool Contains(long sid) => _members.Contains(sid);

    /// <summary>
    /// Records whether a member's disk is full. A change from full to not full resets <see cref="Used"/>. That is safe because a member
    /// reports this change only after it has regained more space than writes may take from the reserve.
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
