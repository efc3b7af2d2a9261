using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Network;
using Coordination.Server.Network.PeerChecks;
using Coordination.Server.Replication;

namespace Coordination.Server.Runtime.Peers;

/// <summary>
/// Moves packets between the consensus core and the connections to other members, with one send per connection in each event loop
/// iteration. Sends never block and each backlog is bounded, so a slow member cannot delay the others. Runs only on the event loop.
/// </summary>
internal sealed class PeerTraffic(PeerIODependencies parts)
{
    private const int MaxReadsPerEvent = 16;

    /// <summary>The size limit for the first packet, which comes from an unidentified peer. Apache servers send 20 bytes.</summary>
    private const int MaxFirstPacketBytes = 1024;

    private const byte TlsAlert = 0x15;
    private const byte TlsHandshake = 0x16;
    private const byte SaslMagic = 0x5F;

    /// <summary>An output buffer larger than this is returned to the pool after a send.</summary>
    private const int KeptOutput = 64 << 10;

    /// <summary>How many bytes of a snapshot or of log history to send per event loop iteration, so that each step stays short.</summary>
    private const int SliceBytes = 64 << 10;

    private const long CheckInterval = 500;
    private const long RetryInterval = 10;
    private const long CloseTimeout = 5000;

    private readonly List<ConnectedPeer> _peers = [];
    private readonly DeferredCommits _deferred = new();
    private ConnectedPeer? _sender;

    /// <summary>The connection to the leader, while reading from it is paused because this server cannot keep up.</summary>
    private ConnectedPeer? _paused;
    private long _lastId;
    private long _now;
    private bool _isStopping;

    public IReadOnlyList<ConnectedPeer> Peers => _peers;

    /// <summary>When to read a COMMIT packet that <see cref="DeferredCommits"/> may have left unread, in monotonic milliseconds.</summary>
    public long DeferredCommitsDueAt => _deferred.DueAt;

    public void BeginIteration(long now) => _now = now;

    /// <summary>Reads any COMMIT packets that <see cref="DeferredCommits"/> left unread. Call it first in each loop iteration.</summary>
    /// <returns>Whether there are new commits, which must be applied before any client is answered.</returns>
    public bool ReadDeferredCommits()
    {
        if (_deferred.Leader is not { IsClosed: false, IsClosing: false } leader)
            return false;

        Zxid committed = parts.Peer.History.Committed;
        leader.Connection.ExpectBytes();
        Read(leader);
        return parts.Peer.History.Committed != committed;
    }

    /// <summary>Decides whether the next COMMIT packet wakes the event loop or is read later. Call it as each iteration ends.</summary>
    /// <param name="isAwaited">Whether a client would notice if the commit were read late.</param>
    public void ListenFor(bool isAwaited) => _deferred.Update(isAwaited, parts.Peer.History, _peers, _now);

    /// <summary>Takes ownership of a connection accepted on the quorum port or the observer master port.</summary>
    public void Accept(ClientConnection connection, bool isForObservers = false)
    {
        if (_isStopping)
        {
            connection.Abort();
            return;
        }

        ConnectedPeer peer = Add(connection, isIncoming: true, isForObservers);
        parts.Peer.LearnerArrived(peer.Link);
        Read(peer);
    }

    /// <summary>Takes ownership of a newly opened connection to the leader.</summary>
    public void ReachLeader(ClientConnection connection, long sid)
    {
        ConnectedPeer peer = Add(connection, isIncoming: false);
        peer.Link.Sid = sid;
        parts.Peer.LeaderReached(peer.Link);
        Read(peer);
    }

    /// <summary>Reads from a connection after bytes have arrived or a pause has ended.</summary>
    public void Readable(ClientConnection connection)
    {
        if (connection.Owner is not ConnectedPeer { IsClosed: false } peer)
            return;

        connection.EndRead();
        peer.IsStalled = false;
        Deliver(peer);
    }

    /// <summary>Returns the last received snapshot for installation.</summary>
    public RecoveredState TakeReceived()
    {
        RecoveredState? state = _sender?.Receiver?.TakeState();
        _sender = null;
        return state ?? throw new InvariantException("Cannot install a snapshot that was not received.");
    }

    public void Discard(PeerLink link)
    {
        var peer = (ConnectedPeer)link.Owner!;
        peer.Receiver?.Dispose();
        if (ReferenceEquals(_sender, peer))
            _sender = null;
    }

    /// <summary>Describes a read error. If a known member sent oversized data, the text advises setting the same size limit here.</summary>
    private static string Explain(ConnectedPeer peer, Exception error) =>
        error is JuteFormatException { Error: JuteError.Oversized } && (peer.HasReceivedPacket || !peer.Link.IsIncoming)
            ? $"{error.Message} Set jute.maxbuffer on this member to the value that the other members use"
            : error.Message;

    private ConnectedPeer Add(ClientConnection connection, bool isIncoming, bool isForObservers = false)
    {
        ConnectedPeer peer = new(connection, ++_lastId, isIncoming, _now, isForObservers);
        _peers.Add(peer);
        CheckBy(_now + CheckInterval);
        return peer;
    }

    private void Read(ConnectedPeer peer)
    {
        if (!ReferenceEquals(peer, _paused) && peer.Connection.Read())
            Deliver(peer);
    }

    /// <summary>Passes complete packets to the consensus core. It returns after several socket reads, to let other inputs run.</summary>
    private void Deliver(ConnectedPeer peer)
    {
        for (int reads = 0; ; reads++)
        {
            if (!peer.Connection.Received.IsEmpty)
                parts.Peer.BytesArrived(peer.Link);
            try
            {
                if (!TakeAll(peer) || MustPause(peer))
                    return;
            }
            catch (JuteFormatException malformed)
            {
                Disconnect(peer, Explain(peer, malformed));
                return;
            }

            if (peer.Connection.HasEnded)
            {
                Disconnect(peer, reason: null);
                return;
            }

            if (reads == MaxReadsPerEvent)
            {
                parts.Post(new LoopInput(LoopInputKind.PeerReadable, peer.Connection));
                return;
            }

            if (!peer.Connection.Read())
                return;
        }
    }

    /// <summary>Whether to pause reading from the leader, because writing the log or loading a received snapshot is far behind.</summary>
    private bool MustPause(ConnectedPeer peer)
    {
        if (peer.Link.Pending is not { } pending || peer.Connection.HasEnded)
            return false;
        if (peer.Receiver?.TryAbsorb(pending) != false && !parts.Peer.IsDiskBehind(peer.Link))
            return false;

        _paused = peer;
        return true;
    }

    /// <summary>
    /// Resumes reading from the leader once the log and the snapshot loading thread have caught up. Both wake the event loop whenever they
    /// make progress, so calling this method once per iteration is enough.
    /// </summary>
    private void ResumeReading()
    {
        if (_paused is not { } peer)
            return;
        if (!peer.IsClosed && (peer.Receiver is { IsLoading: true } || parts.Peer.IsDiskBehind(peer.Link)))
            return;

        _paused = null;
        parts.Post(new LoopInput(LoopInputKind.PeerReadable, peer.Connection));
    }

    /// <returns>False if reading must stop for now.</returns>
    private bool TakeAll(ConnectedPeer peer)
    {
        while (peer is { IsClosed: false, IsClosing: false } && peer.Link.Close == LinkCloseReason.None)
        {
            ReadOnlySpan<byte> bytes = peer.Connection.Received;
            if (bytes.IsEmpty)
                return true;

            if (peer.Receiver is { HasAll: false } receiver)
            {
                int count = receiver.Take(bytes);
                if (count > 0)
                    peer.ProgressAt = _now;
                peer.Connection.Take(count);
                peer.IsStalled = count == 0;
                if (peer.IsStalled)
                    return false;
                continue;
            }

            if (peer.Identities is not null)
            {
                if (!ExcessIdentities.TrySkip(peer))
                    return true;
                continue;
            }

            if (!peer.HasReceivedPacket && RejectsProtocol(peer, bytes[0]))
                return false;
            int maxData = peer is { HasReceivedPacket: false, Link.IsIncoming: true } ? MaxFirstPacketBytes : parts.MaxData;
            QuorumPacketView packet;
            try
            {
                if (!QuorumPacketReader.TryRead(bytes, maxData, out packet))
                    return true;
            }
            catch (JuteFormatException)
            {
                if (!ExcessIdentities.TryTakeRequest(peer, parts.Peer, parts.MaxData))
                    throw;
                continue;
            }

            if (packet.Type == PeerProbe.PacketType && peer is { HasReceivedPacket: false, Link.IsIncoming: true })
            {
                AnswerCheck(peer);
                return false;
            }

            peer.HasReceivedPacket = true;
            parts.Peer.Receive(peer.Link, packet);
            if (packet.Type == QuorumPacketType.Snapshot)
                BeginReceiving(peer);
            peer.Connection.Take(packet.Length);
        }

        return false;
    }

    /// <summary>Answers a peer check in any role, without the consensus core, and closes the connection.</summary>
    private void AnswerCheck(ConnectedPeer peer)
    {
        PeerProbe.WritePacket(peer.Link.Output, parts.Peer.Options.Sid);
        peer.Link.Close = LinkCloseReason.Refused;
        Flush(peer);
    }

    /// <summary>Disconnects a peer whose first byte starts an unexpected TLS or SASL handshake. A quorum packet starts with 0.</summary>
    private bool RejectsProtocol(ConnectedPeer peer, byte first)
    {
        if (first is not (TlsAlert or TlsHandshake or SaslMagic))
            return false;

        if (first == SaslMagic)
            parts.Log.PeerProtocolMismatch($"{peer}", "SASL", "quorum.auth.enableSasl");
        else
            parts.Log.PeerProtocolMismatch($"{peer}", "TLS", "sslQuorum");
        Disconnect(peer, reason: null);
        return true;
    }

    /// <summary>Starts treating incoming bytes as snapshot data, if the consensus core has accepted the leader's snapshot packet.</summary>
    private void BeginReceiving(ConnectedPeer peer)
    {
        foreach (TransferCommand command in parts.Peer.Outbox.Transfers)
        {
            if (command.Kind != TransferKind.LoadSnapshot || !ReferenceEquals(command.Link, peer.Link))
                continue;

            parts.State.DisconnectClients();
            _sender = peer;
            peer.ProgressAt = _now;
            peer.Receiver = new SnapshotReceiver(
                command.UpTo,
                parts.MaxData,
                () => parts.Post(new LoopInput(LoopInputKind.PeerReadable, peer.Connection)),
                reason => Later(() => Received(peer, reason)));
        }
    }

    private void Received(ConnectedPeer peer, Exception? reason)
    {
        if (peer.IsClosed || peer.Link.Close != LinkCloseReason.None)
            return;

        if (reason is null)
            parts.Peer.SnapshotLoaded(peer.Link, peer.Receiver?.Identity ?? default);
        else
            Disconnect(peer, $"its snapshot cannot be loaded: {Explain(peer, reason)}");
    }

    /// <summary>When <see cref="CheckTime"/> is due, in monotonic milliseconds.</summary>
    public long NextDueAt { get; private set; } = long.MaxValue;

    /// <summary>Sends the packets that the consensus core queued on the given links during this event loop iteration.</summary>
    public void SendDirty(List<PeerLink> dirty)
    {
        foreach (PeerLink link in dirty)
            Flush((ConnectedPeer)link.Owner!);
        ResumeReading();
    }

    /// <summary>Sends more output after an earlier send on this connection has made progress.</summary>
    public void Writable(ClientConnection connection)
    {
        connection.EndSend();
        if (connection.Owner is not ConnectedPeer { IsClosed: false } peer)
            return;

        peer.ProgressAt = _now;
        peer.Link.Unsent = connection.Unsent;
        Flush(peer);
        Continue(peer);
    }

    /// <summary>Starts sending log history or a snapshot to a learner.</summary>
    public void Begin(in TransferCommand command)
    {
        var peer = (ConnectedPeer)command.Link.Owner!;
        if (peer.IsClosed || peer.IsClosing)
            return;

        Action next = () => parts.Post(new LoopInput(LoopInputKind.PeerTransfer, peer));
        peer.ProgressAt = peer.TransferBegunAt = _now;
        peer.TransferBytes = 0;
        peer.Transfer = command.Kind == TransferKind.SendSnapshot
            ? new SnapshotTransfer(parts.State)
            : new HistoryTransfer(parts.Store, command.After, command.UpTo, next, parts.Log);
        next();
    }

    /// <summary>Sends the next slice of a snapshot or of log history to a learner, unless an earlier send is still in progress.</summary>
    public void Continue(ConnectedPeer peer)
    {
        if (peer is not { IsClosed: false, IsClosing: false, Transfer: { } transfer } || peer.Connection.IsSending)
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
                transfer.ReportSent(parts.Peer, peer.Link);
                transfer.Dispose();
                break;
            case TransferStep.Failed:
                Disconnect(peer, "the transactions or snapshot that it needs cannot be read");
                break;
            case TransferStep.Overflowed:
                Disconnect(peer, "the memory for the old values of znodes that changed during its snapshot is full; if this repeats, raise the memory limit");
                break;
        }
    }

    /// <summary>
    /// Disconnects a non-voter that is receiving a snapshot, so that a waiting voter gets its snapshot first. Only one snapshot is sent at
    /// a time, and the quorum may need the voter.
    /// </summary>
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

    /// <summary>
    /// Logs if transactions are written faster than a synchronizing learner receives data. The learner stays connected, because it can
    /// catch up when writes slow down.
    /// </summary>
    private void CheckPace(ConnectedPeer peer)
    {
        if (peer.Transfer is null or SnapshotTransfer { HasImage: false })
            return;

        long written = parts.Peer.History.AppendedPacketBytes;
        if (peer.Pace.Check(_now, parts.Peer.Options.SyncMilliseconds, peer.Connection.SentBytes, written) is { } rates)
            parts.Log.NotCatchingUp(peer.Link.Sid, rates.Sent, rates.Written);
    }

    public void CutBlocked()
    {
        foreach (ConnectedPeer peer in _peers.ToArray())
        {
            if (parts.Gate.Blocks(peer.Link.Sid))
                Disconnect(peer, reason: null);
        }
    }

    public void AbortAll()
    {
        _isStopping = true;
        foreach (ConnectedPeer peer in _peers.ToArray())
        {
            peer.IsClosed = true;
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
        if (peer.IsClosed)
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
            Disconnect(peer, Invariant($"it left {link.Output.Length} bytes unread (limit {limit})"));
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

    /// <summary>Aborts a connection. To avoid a reentrant call, the consensus core is notified in the next event loop iteration.</summary>
    private void Disconnect(ConnectedPeer peer, string? reason)
    {
        if (peer.IsClosed)
            return;

        if (reason is not null)
            parts.Log.PeerDisconnected($"{peer}", reason);
        peer.Connection.Abort();
        Forget(peer);
    }

    private void Forget(ConnectedPeer peer)
    {
        peer.IsClosed = true;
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
