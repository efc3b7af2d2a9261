using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Finds out whether the servers were restored from a backup between two sessions. A restore raises the zxid, so it does not look like lost
/// data. The first restore shows in the epoch of any response. After that, a restore looks like an election, and only the age of the
/// ensemble's identity tells them apart.
/// </summary>
internal sealed class RestoreCheck
{
    private Zxid _seenBefore;

    /// <summary>Whether the zxid of the next response decides the check.</summary>
    public bool NeedsResponse => _seenBefore != Zxid.Zero && !NeedsIdentity;

    /// <summary>Whether the client must read the identity's znode.</summary>
    public bool NeedsIdentity => _seenBefore.Epoch >= RestoredHistory.FirstEpoch;

    /// <summary>A session has been created. A check that an earlier session did not complete continues.</summary>
    /// <param name="seen">The latest zxid that the client saw before, or 0.</param>
    public void SessionCreated(long seen)
    {
        if (_seenBefore == Zxid.Zero)
            _seenBefore = new Zxid(seen);
    }

    /// <summary>Returns whether the zxid of a response proves a restore. A response without a zxid leaves the check pending.</summary>
    public bool Responded(long zxid) => zxid > 0 && Conclude(new Zxid(zxid).Epoch >= RestoredHistory.FirstEpoch);

    /// <summary>Returns whether the identity was chosen after everything that the client had seen.</summary>
    /// <param name="identity">The stat of its znode, or null if it cannot be read.</param>
    public bool IdentityRead(ZnodeStat? identity) =>
        Conclude(NeedsIdentity && identity is { Version: RestoredHistory.IdentityVersion } stat && stat.Mzxid > _seenBefore.Value);

    private bool Conclude(bool wasRestored)
    {
        _seenBefore = Zxid.Zero;
        return wasRestored;
    }
}
