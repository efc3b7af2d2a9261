using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Sessions;

namespace Coordination.Server.Replication;

/// <summary>
/// Decides what happens to clients while there is no leader. At first they are held: they stay connected, and their requests are not read.
/// If no leader is found in time, they are disconnected, or are served in read-only mode.
/// </summary>
/// <remarks>
/// In read-only mode, clients see the transactions that this member knows to be committed; after a restart, they see its whole log. The
/// member keeps taking part in the election, and leaves read-only mode when the election ends.
/// </remarks>
internal sealed class ClientGate(
    ReplicaContext context, AppliedState applied, ServingState serving, ConnectionTable connections, SessionTracker sessions,
    HandshakeHandler handshakes, RequestDispatcher dispatcher, UnfinishedRequests unfinished)
{
    /// <summary>
    /// How long a new connection waits for a leader, in milliseconds. This is longer than a normal election, and still leaves the client
    /// most of its session timeout to try other members.
    /// </summary>
    private const int HandshakeHold = 700;

    /// <summary>The minimum time that an election must last before read-only mode begins, in milliseconds.</summary>
    private const int MinReadOnlyWait = 2000;

    private long _holdUntil = long.MaxValue;
    private long _holdHandshakesUntil = long.MaxValue;
    private long _readOnlyFrom = long.MaxValue;
    private long _pausedAt;
    private bool _rejectsHandshakes;
    private bool _rejectsClients;
    private bool _isBlockedByDisk;

    public bool AreClientsHeld { get; private set; }

    public long NextTickAt => serving.IsServing ? long.MaxValue : Math.Min(_holdHandshakesUntil, Math.Min(_holdUntil, _readOnlyFrom));

    /// <summary>
    /// How long clients stay connected without a leader. This is longer than a failover. It is one tick less than <c>syncLimit</c>, to
    /// allow for the tick that a leader needs to notice that it has lost its quorum.
    /// </summary>
    private long HoldMilliseconds
    {
        get
        {
            ZabOptions options = context.Ensemble.Options;
            return Math.Max(options.Tick, options.SyncMilliseconds - options.Tick);
        }
    }

    /// <summary>Starts the timers of a member that has just started and has no leader yet.</summary>
    public void Start()
    {
        _holdUntil = context.Now + HoldMilliseconds;
        RescheduleReadOnly();
    }

    /// <summary>Handles a connection's handshake: passes it on, keeps it until there is a leader, or closes the connection.</summary>
    public void Connect(ClientLink link, ReadOnlySpan<byte> frame)
    {
        ConnectRequest request;
        try
        {
            JuteReader reader = context.ReaderOf(frame);
            request = ConnectRequest.Read(ref reader);
            link.WantsStopNotice = StopNotice.ReadOptIn(ref reader);
            link.IsOfferedEntries = reader.Remaining >= sizeof(int) && reader.ReadInt32() == QueueEntry.OptIn ? false : null;
        }
        catch (JuteFormatException malformed)
        {
            connections.CloseMalformed(link, malformed.Message);
            return;
        }

        link.KnowsReadOnly = request.ReadOnly is not null;
        bool lacksQuorum = context.Peer.LeadsWithoutQuorum;
        if (serving.HasAnnouncedStop && link.WantsStopNotice)
        {
            RejectForStop(link);
        }
        else if (_isBlockedByDisk && !serving.IsReadOnly)
        {
            connections.Close(link, CloseReason.SlowDisk);
        }
        else if (serving.IsReadOnly || (!_rejectsClients && serving.CanAcceptWrites && !lacksQuorum))
        {
            handshakes.Connect(link, request);
        }
        else if (_rejectsClients || (serving.IsServing ? lacksQuorum : _rejectsHandshakes))
        {
            connections.Close(link, CloseReason.NotServing);
        }
        else
        {
            AreClientsHeld = true;
            link.HoldHandshake(request);
            _holdHandshakesUntil = Math.Min(_holdHandshakesUntil, context.Now + HandshakeHold);
        }
    }

    /// <summary>
    /// Sends the <see cref="StopNotice"/> to the clients that opted in. A handshake in progress gets it after its response. If the client left
    /// earlier, that handshake could take the session back from the client's next member.
    /// </summary>
    public void AnnounceStop()
    {
        serving.HasAnnouncedStop = true;
        foreach (ClientLink link in connections.All.Where(static link => link.WantsStopNotice))
        {
            if (link.Stage == LinkStage.Serving)
                link.SendStopNotice();
            else if (link.Stage == LinkStage.Connecting)
                RejectForStop(link);
        }
    }

    /// <summary>Resumes waiting clients when the member starts serving. A leader with <c>leaderServes=no</c> disconnects them.</summary>
    public void Open()
    {
        foreach (ClientLink link in connections.All.Where(link => link.Stage == LinkStage.Serving && link.IsOfferedEntries == !serving.OffersEntries))
            link.SendEntryNotice(serving.OffersEntries);
        if (!serving.MayServe)
            DisconnectAll("this server is the leader, and leaderServes is off");
        else if (serving.CanAcceptWrites)
            Resume();
    }

    /// <summary>Stops reading client requests, because the member has stopped leading, following or observing.</summary>
    public void Pause(in PeerStatus status)
    {
        _holdUntil = context.Now + HoldMilliseconds;
        _pausedAt = context.Now;
        Hold();
        if (status.IsSuspendedForDisk)
            DisconnectAll("the disk is nearly full, and other members can serve them");
        else
            context.TraceService($"paused while this server is {status.State}");
    }

    /// <summary>
    /// Holds clients during a leadership transfer, and resumes them if the transfer fails. Also ends read-only mode if this member's data
    /// may differ from the ensemble's.
    /// </summary>
    public void HoldOrResume()
    {
        if (serving.IsReadOnly && context.Ensemble.IsKeptOut)
            EndReadOnly("this member's data is not the ensemble's");
        if (!serving.IsServing || !serving.MayServe)
            return;

        if (!serving.CanAcceptWrites && !AreClientsHeld)
            Hold();
        else if (serving.CanAcceptWrites && AreClientsHeld)
            Resume();
    }

    /// <summary>
    /// Disconnects clients if this member has waited too long for its disk to serve them: it needs its disk to join a leader, and to empty a
    /// full backlog. Their sessions would expire meanwhile. Local sessions stay, because no other member could resume them.
    /// </summary>
    public void DisconnectIfBlockedByDisk()
    {
        bool wasBlocked = _isBlockedByDisk;
        ZabPeer peer = context.Ensemble;
        bool waitsForHangingFsync = peer.SlowDisk.IsHanging && (!serving.IsServing || peer.IsDiskBacklogFull);
        bool isLateToRejoin = !serving.IsServing && context.Now - _pausedAt >= peer.SlowDisk.HangLimit;
        bool rejoinsOnSlowDisk = isLateToRejoin && peer.SlowDisk.IsSlow && !peer.Log.IsDiskIdle;
        _isBlockedByDisk = waitsForHangingFsync || rejoinsOnSlowDisk;
        if (wasBlocked || !_isBlockedByDisk)
            return;

        if (connections.CloseAll(static link => NeedsLeader(link) && link.Session is not { IsLocal: true }, CloseReason.SlowDisk))
            context.TraceService("disconnected clients: this member cannot serve them until its disk responds");
    }

    /// <summary>Ends read-only mode, and restarts its timer if the member is in an election and not suspended for a full disk.</summary>
    public void RescheduleReadOnly()
    {
        if (serving.IsReadOnly)
            EndReadOnly("the election has finished");

        _readOnlyFrom = serving.Status is { State: PeerState.Looking, IsSuspendedForDisk: false } && context.Options.ReadOnlyMode
            ? context.Now + Math.Max(MinReadOnlyWait, context.Ensemble.Options.Tick)
            : long.MaxValue;
    }

    public void Tick()
    {
        if (context.Now >= _readOnlyFrom)
            BeginReadOnly();
        if (!serving.IsServing && context.Now >= _holdUntil)
            DisconnectAll("there is no leader");
        if (!serving.IsServing && context.Now >= _holdHandshakesUntil)
        {
            _holdHandshakesUntil = long.MaxValue;
            _rejectsHandshakes = true;
            connections.CloseAll(static link => link.HeldHandshake is not null && link.Stage != LinkStage.Closed, CloseReason.NotServing);
        }
    }

    private void RejectForStop(ClientLink link)
    {
        link.SendStopNotice();
        connections.Close(link, CloseReason.NotServing);
    }

    private void Hold()
    {
        AreClientsHeld = true;
        foreach (ClientLink link in connections.All.Where(static link => link.Stage == LinkStage.Serving))
            link.Hold();
    }

    private void Resume()
    {
        AreClientsHeld = _rejectsClients = _rejectsHandshakes = false;
        _holdHandshakesUntil = long.MaxValue;
        foreach (ClientLink link in connections.All.Where(static link => link is { HasMoved: true, Stage: LinkStage.Serving }))
            connections.CloseMoved(link);
        unfinished.ResendParked();
        foreach (ClientLink link in connections.All.Where(static link => link.IsHeld && link.Stage != LinkStage.Closed))
        {
            // An earlier handshake in this loop may have used the epoch's last zxid. The other handshakes then wait for the next epoch.
            if (!serving.CanAcceptWrites && link.HeldHandshake is not null)
                _holdHandshakesUntil = context.Now + HandshakeHold;
            else
                Release(link);
        }
    }

    private void Release(ClientLink link)
    {
        context.Outbox.MarkDirty(link);
        if (link.Release() is { } handshake)
        {
            handshakes.Connect(link, handshake);
            return;
        }

        if (link is { Stage: LinkStage.Serving, Session: { IsClosing: false } session })
            sessions.Touch(session);
        dispatcher.ProcessQueued(link);
    }

    /// <summary>Disconnects all but read-only clients and rejects new ones, so that they try other members.</summary>
    private void DisconnectAll(string reason)
    {
        _holdUntil = long.MaxValue;
        _rejectsClients = true;
        if (connections.CloseAll(NeedsLeader, CloseReason.NotServing))
            context.TraceService($"disconnected all clients: {reason}");
    }

    private static bool NeedsLeader(ClientLink link) =>
        link.Stage != LinkStage.Closed && !link.IsReadOnly && (link.Stage != LinkStage.Connecting || link.IsHeld);

    private void EndReadOnly(string reason)
    {
        serving.IsReadOnly = false;
        connections.CloseAll(static link => link.IsReadOnly && link.Stage != LinkStage.Closed, CloseReason.NotServing);
        sessions.Local.RemoveReadOnly();
        context.TraceService($"disconnected read-only clients: {reason}");
    }

    private void BeginReadOnly()
    {
        _readOnlyFrom = long.MaxValue;

        // A member must not serve reads from an empty tree or from another ensemble's tree.
        if (context.Ensemble.IsKeptOut)
            return;

        serving.IsReadOnly = true;
        context.TraceService($"serving read-only clients: there is no leader, and the tree is at {applied.LastProcessed}");
        foreach (ClientLink link in connections.All)
        {
            if (link is { IsHeld: true, HeldHandshake: not null, Stage: not LinkStage.Closed })
                Release(link);
        }
    }
}
