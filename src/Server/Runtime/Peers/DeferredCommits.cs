using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// Saves a follower one thread wake-up per write. While none of its clients is waiting for a commit, the follower sets a receive low-water
/// mark on its socket to the leader, so that a lone COMMIT packet does not wake the event loop. Every loop iteration reads that socket
/// first, so clients never see stale data as a result. Only statistics read outside the loop can lag, by at most <see cref="MaxDelay"/>.
/// </summary>
internal sealed class DeferredCommits
{
    /// <summary>Milliseconds for which a commit may stay unread.</summary>
    private const long MaxDelay = 5;

    private Zxid _last;
    private long _limit;
    private bool _isBusy;

    /// <summary>The connection to the leader while its socket may hold an unread COMMIT. Otherwise null.</summary>
    public ConnectedPeer? Leader { get; private set; }

    /// <summary>When the leader's socket must be read, in monotonic milliseconds.</summary>
    public long DueAt => Leader is null ? long.MaxValue : _limit;

    /// <summary>Sets or clears the low-water mark at the end of a loop iteration.</summary>
    public void Update(bool isAwaited, History history, List<ConnectedPeer> peers, long now)
    {
        if (isAwaited && Leader is null)
            return;

        // Deferring helps only if proposals arrive within MaxDelay of each other. Otherwise the timer would wake the loop anyway.
        if (history.Last != _last)
        {
            _isBusy = now < _limit;
            _last = history.Last;
            _limit = now + MaxDelay;
        }

        bool defers = !isAwaited && _isBusy && history.Committed < history.Last && now < _limit;
        if (defers == (Leader is not null))
            return;

        Leader?.Connection.TrySetLowWaterMark(1);
        ConnectedPeer? leader = defers ? peers.Find(static peer => peer is { Link.IsIncoming: false, IsClosing: false }) : null;
        Leader = leader?.Connection.TrySetLowWaterMark(QuorumPacket.MinimumSize + 1) == true ? leader : null;
    }

    public void Forget(ConnectedPeer peer)
    {
        if (ReferenceEquals(Leader, peer))
            Leader = null;
    }
}
