using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Detects whether the servers were restored from a backup between two sessions. A restore raises the zxid, so the servers do not appear to
/// be behind the client. The first restore moves the epoch to at least <c>RestoredHistory.FirstEpoch</c>, which any response reveals. Later
/// restores raise the epoch as an election does, so the client then checks whether the identity znode
/// (<c>RestoredHistory.IdentityPath</c>), which a restore writes, is newer than the last zxid it saw.
/// </summary>
internal sealed class RestoreCheck
{
    private Zxid _seenBefore;

    /// <summary>Whether a check is pending, and the zxid of the next response is enough to detect a restore.</summary>
    public bool NeedsResponse => _seenBefore != Zxid.Zero && !NeedsIdentity;

    /// <summary>Whether the client must read the ensemble's identity znode to detect a restore.</summary>
    public bool NeedsIdentity => _seenBefore.Epoch >= RestoredHistory.FirstEpoch;

    /// <summary>Starts a check for a new session, or continues the check that an earlier session did not complete.</summary>
    /// <param name="seen">The latest zxid that the client saw before, or 0.</param>
    public void SessionCreated(long seen)
    {
        if (_seenBefore == Zxid.Zero)
            _seenBefore = new Zxid(seen);
    }

    /// <summary>Returns whether the zxid of a response proves a restore. A response without a zxid leaves the check pending.</summary>
    public bool Responded(long zxid) => zxid > 0 && Conclude(new Zxid(zxid).Epoch >= RestoredHistory.FirstEpoch);

    /// <summary>Returns whether the identity znode is newer than any zxid that the client had seen, which proves a restore.</summary>
    /// <param name="identity">The stat of the identity znode, or null if it cannot be read.</param>
    public bool IdentityRead(ZnodeStat? identity) =>
        Conclude(NeedsIdentity && identity is { Version: RestoredHistory.IdentityVersion } stat && stat.Mzxid > _seenBefore.Value);

    private bool Conclude(bool wasRestored)
    {
        _seenBefore = Zxid.Zero;
        return wasRestored;
    }
}
