using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Network;

namespace Coordination.Server.Runtime.Peers;

/// <content>Sending, state transfers and closing.</content>
internal sealed partial class PeerTraffic
{
    /// <summary>Larger output buffers return to the pool after a send.</summary>
    private const int KeptOutput = 64 << 10;

    /// <summary>Bytes of a transfer per loop iteration. They take a fraction of a millisecond.</summary>
    private const int SliceBytes = 64 << 10;

    private const long CheckInterval = 500;
    private const long RetryInterval = 10;
    private const long CloseTimeout = 5000;

    /// <summary>When <see cref="CheckTime"/> is due, in monotonic milliseconds.</summary>
    public long NextDueAt { get; private set; } = long.MaxValue;

    /// <summary>Sends the output of a loop iteration.</summary>
    public void SendDirty(List<PeerLink> dirty)
    {
        foreach (PeerLink link in dirty)
            Flush((ConnectedPeer)link.Owner!);
        ResumeReading();
    }

    /// <summary>A pending send has made progress.</summary>
    public void Writable(ClientConnection connection)
    {
        connection.EndSend();
        if (connection.Owner is not ConnectedPeer { IsGone: false } peer)
            return;

        peer.ProgressAt = _now;
        peer.Link.Unsent = connection.Unsent;
        Flush(peer);
        Continue(peer);
    }

    /// <summary>Starts sending log history or a snapshot to a learner.</summary>
    public void Begin(in TransferOrder order)
    {
        var peer = (ConnectedPeer)order.Link.Owner!;
        if (peer.IsGone || peer.IsClosing)
            return;

        Action next = () => parts.Post(new LoopInput(LoopInputKind.PeerTransfer, peer));
        peer.ProgressAt = peer.TransferBegunAt = _now;
        peer.TransferBytes = 0;
        peer.Transfer = order.Kind == TransferKind.SendSnapshot
            ? new SnapshotTransfer(parts.State)
            : new HistoryTransfer(parts.Store, order.After, order.UpTo, next, parts.Log);
        next();
    }

    /// <summary>Sends the next slice of a transfer, unless the previous slice is still being sent.</summary>
    public void Continue(ConnectedPeer peer)
    {
        if (peer is not { IsGone: false, IsClosing: false, Transfer: { } transfer } || peer.Connection.IsSending)
            return;

        TransferStep step = transfer.Fill(peer.Link.Output, SliceBytes);
        if (peer.Link.Output.Length > 0)
        {
            peer.ProgressAt = _now;
            peer.TransferBytes += peer.Link.Output.Length;
            Send(peer);
        }

        switch (step)
        {
            case TransferStep.More when !peer.Connection.IsSending:
                parts.Post(new LoopInput(LoopInputKind.PeerTransfer, peer));
                break;
            case TransferStep.Waiting:
                if (transfer is SnapshotTransfer && peer.Link.Learner is { IsObserver: false } && parts.Peer.Membership.IsVoter(peer.Link.Sid))
                    PreemptSnapshotFor(peer);
                CheckBy(_now + RetryInterval);
                break;
            case TransferStep.Done:
                peer.Transfer = null;
                transfer.Tell(parts.Peer, peer.Link);
                transfer.Dispose();
                break;
            case TransferStep.Failed:
                Disconnect(peer, "the transactions or snapshot that it needs cannot be read");
                break;
        }
    }

    /// <summary>The quorum may need this voter, so it takes precedence over a non-voter, which reconnects and starts again.</summary>
    private void PreemptSnapshotFor(ConnectedPeer voter)
    {
        ConnectedPeer? other = _peers.Find(peer =>
            peer is { IsClosing: false, Transfer: SnapshotTransfer { HasImage: true }, Link.Learner: { } learner }
            && (learner.IsObserver || !parts.Peer.Membership.IsVoter(peer.Link.Sid)));
        if (other is not null)
            Disconnect(other, $"{voter} is a voter and also needs a snapshot, and only one snapshot is sent at a time");
    }

    /// <summary>Disconnects peers that have timed out, and resumes transfers that were waiting.</summary>
    public void CheckTime()
    {
        NextDueAt = _peers.Count > 0 ? _now + CheckInterval : long.MaxValue;
        foreach (ConnectedPeer peer in _peers.ToArray())
        {
            CheckPace(peer);
            if (peer.FindTimeout(_now, parts.Peer.Options.InitMilliseconds) is { } reason)
                Disconnect(peer, reason);
            else
                Continue(peer);
        }
    }

    /// <summary>A learner that is slower than the writers stays connected, because it can still join when they slow down.</summary>
    private void CheckPace(ConnectedPeer peer)
    {
        if (peer.Transfer is null or SnapshotTransfer { HasImage: false })
            return;

        long written = parts.Peer.History.AppendedPacketBytes;
        if (peer.Pace.Check(_now, parts.Peer.Options.SyncMilliseconds, peer.Connection.SentBytes, written) is { } rates)
            parts.Log.NotCatchingUp(peer.Link.Sid, rates.Sent, rates.Written);
    }

    /// <summary>Disconnects the members that a simulated partition blocks.</summary>
    public void CutBlocked()
    {
        foreach (ConnectedPeer peer in _peers.ToArray())
        {
            if (parts.Gate.Blocks(peer.Link.Sid))
                Disconnect(peer, reason: null);
        }
    }

    /// <summary>Aborts all connections.</summary>
    public void AbortAll()
    {
        _isStopping = true;
        foreach (ConnectedPeer peer in _peers.ToArray())
        {
            peer.IsGone = true;
            peer.Transfer?.Dispose();
            peer.Receiver?.Dispose();
            peer.Connection.Abort();
        }

        _peers.Clear();
    }

    /// <summary>Sends the output if the connection is idle. Disconnects a peer whose backlog exceeds the limit.</summary>
    private void Flush(ConnectedPeer peer)
    {
        PeerLink link = peer.Link;
        if (peer.IsGone)
        {
            link.Output.Clear();
            return;
        }

        int limit = parts.Peer.Options.MaxBacklogBytes;
        if (!peer.Connection.IsSending && link.Output.Length > 0)
        {
            Send(peer);
        }
        else if (link.Output.Length > limit)
        {
            Disconnect(peer, $"it left {link.Output.Length} bytes unread (limit {limit})");
            return;
        }

        if (link.Close != LinkCloseReason.None)
            Close(peer);
    }

    private static void Send(ConnectedPeer peer)
    {
        FrameBuffer output = peer.Link.Output;
        int length = output.Length;
        peer.Connection.Send(output);
        peer.Link.Unsent = peer.Connection.Unsent;
        if (length > KeptOutput)
            output.Shrink(KeptOutput);
    }

    /// <summary>Closes a connection gracefully once its output is sent.</summary>
    private void Close(ConnectedPeer peer)
    {
        if (!peer.IsClosing)
        {
            peer.IsClosing = true;
            peer.CloseBy = _now + CloseTimeout;
            peer.Transfer?.Dispose();
            CheckBy(peer.CloseBy);
        }

        if (peer.Connection.IsSending)
        {
            // Do not keep a slow learner's backlog in memory until the close times out.
            if (peer.Link.Close == LinkCloseReason.TooSlow)
                Disconnect(peer, reason: null);
            return;
        }

        peer.Connection.Close();
        Forget(peer);
    }

    /// <summary>Aborts a connection. The core learns of it in the next iteration, because it may be on the call stack now.</summary>
    private void Disconnect(ConnectedPeer peer, string? reason)
    {
        if (peer.IsGone)
            return;

        if (reason is not null)
            parts.Log.PeerCut($"{peer}", reason);
        peer.Connection.Abort();
        Forget(peer);
    }

    private void Forget(ConnectedPeer peer)
    {
        peer.IsGone = true;
        _deferred.Forget(peer);
        peer.Transfer?.Dispose();
        if (peer.Receiver is { HasAll: false } receiver)
            receiver.Dispose();
        peer.Link.Output.Shrink(KeptOutput);
        _peers.Remove(peer);
        Later(() => parts.Peer.Lost(peer.Link));
    }

    private void Later(Action input) => parts.Post(new LoopInput(LoopInputKind.Member, input));

    private void CheckBy(long time) => NextDueAt = Math.Min(NextDueAt, time);
}
