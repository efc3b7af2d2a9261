using Coordination.Protocol;

namespace Coordination.Server.Consensus.Leading;

/// <summary>
/// Measures how long a disk or a follower takes to acknowledge entries. It times one entry at a time, and moves on to the newest
/// outstanding entry when that one is acknowledged.
/// </summary>
internal sealed class EntryTimer
{
    private long _since;

    /// <summary>The timed entry, or zero.</summary>
    public Zxid Entry { get; private set; }

    /// <summary>Starts timing an entry, unless an earlier one is timed.</summary>
    public void Begin(Zxid entry, long now)
    {
        if (Entry == Zxid.Zero)
            (Entry, _since) = (entry, now);
    }

    /// <summary>Records that all entries up to <c>entry</c> are acknowledged. <c>last</c> is the last entry that was sent.</summary>
    public void Reach(Zxid entry, Zxid last, long now)
    {
        if (entry < Entry)
            return;

        Entry = Zxid.Zero;
        if (entry < last)
            Begin(last, now);
    }

    /// <summary>For how many milliseconds the timed entry has been outstanding, or 0.</summary>
    public long Age(long now) => Entry == Zxid.Zero ? 0 : now - _since;
}
