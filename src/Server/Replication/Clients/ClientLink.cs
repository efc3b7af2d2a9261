using System.Diagnostics;
using System.Net;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Sessions;
using Coordination.Server.Watches;

namespace Coordination.Server.Replication;

internal enum LinkStage
{
    /// <summary>The handshake has not arrived, or is held until there is a leader.</summary>
    Connecting,

    /// <summary>The handshake is waiting for its session's transaction to commit, or for an answer from the leader.</summary>
    AwaitingSession,

    Serving,

    /// <summary>The connection is closing or closed. It gets no more responses, and its requests are ignored.</summary>
    Closed,
}

/// <summary>
/// A client connection as the replica sees it. During an event loop iteration, only the thread that runs the iteration may use this object.
/// Between iterations, the runtime (the layer that does the I/O) sends <see cref="Output"/> to the socket.
/// </summary>
/// <param name="id">An increasing number that is unique within the process.</param>
/// <param name="remoteAddress">The client's address, which is also its identity in the <c>ip</c> scheme.</param>
internal sealed class ClientLink(long id, IPEndPoint remoteAddress) : Watcher, ICaller
{
    private ReplyWriter? _replies;
    private Identities? _identities;
    private AuthId[]? _authIds;
    private ReplicaContext? _context;
    private SaslExchange? _sasl;

    public long Id { get; } = id;

    public IPEndPoint RemoteAddress { get; } = remoteAddress;

    /// <summary>Framed responses and events in their final order. The replica fills it, and the runtime empties it.</summary>
    public FrameBuffer Output { get; } = new(256);

    /// <summary>
    /// How many bytes of <see cref="Output"/> are watch events. Events accumulate even when the server stops reading requests, so they have
    /// their own limit. The runtime resets the count when it empties the output.
    /// </summary>
    public long EventBytes { get; set; }

    /// <summary>Why the connection must be closed once <see cref="Output"/> is sent, or None while it should stay open.</summary>
    public CloseReason Close { get; private set; }

    /// <summary>Whether the link is in <see cref="ReplicaOutbox.Dirty"/>.</summary>
    public bool IsDirty { get; set; }

    /// <summary>The number of unanswered requests. Above a limit, the runtime stops reading from the connection.</summary>
    public int Outstanding => Queue.Count;

    /// <summary>Whether the handshake is still unanswered. The runtime must not submit frames meanwhile.</summary>
    public bool AwaitsSession => Stage == LinkStage.AwaitingSession;

    /// <summary>Whether the connection waits for a leader. The runtime must not submit frames meanwhile.</summary>
    public bool IsHeld { get; private set; }

    /// <summary>The runtime's object for this connection. The replica does not use it.</summary>
    public object? Owner { get; init; }

    internal LinkStage Stage { get; private set; }

    /// <summary>The session; null until the handshake has found it.</summary>
    internal Session? Session { get; private set; }

    /// <summary>Whether a transaction has shown that the session moved to another server.</summary>
    internal bool HasMoved { get; private set; }

    /// <summary>The handshake, while it waits for a leader.</summary>
    internal ConnectRequest? HeldHandshake { get; private set; }

    internal SessionQueue Queue { get; } = new();

    /// <summary>
    /// The earliest time, in monotonic milliseconds, at which the connection's next <see cref="QuorumProbe"/> is accepted. It applies only
    /// while a full disk blocks other writes.
    /// </summary>
    internal long NextProbeAt { get; set; }

    /// <summary>Whether some queued reads were deferred to a later event loop iteration, to avoid delaying other connections.</summary>
    internal bool HasDeferredReads { get; set; }

    /// <summary>The number of requests that wait for an earlier write or sync.</summary>
    public int WaitingReads => Queue.Waiting;

    /// <inheritdoc cref="SessionQueue.WaitingBytes"/>
    public int WaitingBytes => Queue.WaitingBytes;

    /// <summary>The estimated total size of the responses to the requests that are queued behind a write or sync.</summary>
    public long WaitingResponseBytes => Queue.WaitingResponseBytes;

    /// <summary>Whether the connection must be closed because its events exceeded <see cref="ReplicaOptions.MaxEventBytes"/>.</summary>
    internal bool IsFlooded { get; set; }

    /// <summary>Whether the handshake included the read-only field. Old clients omit it, and their response must omit it too.</summary>
    internal bool KnowsReadOnly { get; set; }

    /// <summary>Whether the connection was admitted in read-only mode.</summary>
    internal bool IsReadOnly { get; private set; }

    public LinkStatistics Statistics { get; } = new();

    /// <summary>The session id, or 0 before the handshake is done.</summary>
    public long SessionId => Session?.Id ?? 0;

    /// <summary>The negotiated timeout; 0 before the handshake is done.</summary>
    public int SessionTimeoutMilliseconds => Session?.NegotiatedMilliseconds ?? 0;

    /// <inheritdoc/>
    public Identities Identities => _identities!;

    /// <summary>The connection's SASL exchange; null if SASL is not configured.</summary>
    internal SaslExchange? Sasl => _sasl ??= Identities.Rules.Sasl?.Begin(Id);

    Watcher ICaller.Watcher => this;

    ErrorCode ICaller.OwnershipError =>
        Session is { IsLocal: true, IsUpgrading: false } ? ErrorCode.EphemeralOnLocalSession : ErrorCode.Ok;

    long ICaller.MaxReplyBytes => _context!.ResponseMemory.MaxReplyBytes(this);

    /// <inheritdoc/>
    bool ICaller.TryReserveListing(long bytes) => _context!.ResponseMemory.TryReserveListing(this, bytes);

    /// <summary>
    /// The identities to forward to the leader. None is ever removed, so the cached array is current if its length matches.
    /// </summary>
    internal AuthId[] AuthIds => _authIds is { } known && known.Length == Identities.Count ? known : _authIds = Identities.ToAuthIds();

    /// <inheritdoc/>
    public override bool MayRead(Acl[] acl) => Identities.MayRead(acl);

    internal void Enter(ReplyWriter replies, ReplicaContext context, string? certificateSubject)
    {
        Queue.Totals = context.Statistics;
        _replies = replies;
        _context = context;
        _identities = new Identities(context.Options.Access, RemoteAddress.Address, certificateSubject);
    }

    /// <summary>Sets the session. It is called again when a local session is upgraded to a global session with the same id.</summary>
    internal void Bind(Session session)
    {
        Debug.Assert(Session is null || Session.Id == session.Id, "A connection belongs to one session.");
        Session = session;
    }

    /// <summary>Keeps the handshake until there is a leader.</summary>
    internal void HoldHandshake(in ConnectRequest request)
    {
        Debug.Assert(Stage == LinkStage.Connecting && !IsHeld, "A connection has one handshake.");
        (IsHeld, HeldHandshake) = (true, request);
    }

    internal void AwaitSession()
    {
        Debug.Assert(Stage is LinkStage.Connecting or LinkStage.AwaitingSession && !IsHeld, "Only a started handshake can wait.");
        Stage = LinkStage.AwaitingSession;
    }

    internal void Admit(bool isReadOnly)
    {
        Debug.Assert(Stage is LinkStage.Connecting or LinkStage.AwaitingSession && !IsHeld, "Only a started handshake can be accepted.");
        Debug.Assert(Session is not null, "A connection is bound before it is admitted.");
        (Stage, IsReadOnly) = (LinkStage.Serving, isReadOnly);
    }

    /// <summary>Stops reading the connection's requests until there is a leader.</summary>
    internal void Hold()
    {
        Debug.Assert(Stage == LinkStage.Serving, "Only an admitted connection has requests to hold.");
        IsHeld = true;
    }

    /// <summary>Ends the wait for a leader. If the handshake was waiting, returns it for the caller to process.</summary>
    internal ConnectRequest? Release()
    {
        Debug.Assert(IsHeld && Stage == (HeldHandshake is null ? LinkStage.Serving : LinkStage.Connecting), "The connection is not held.");
        ConnectRequest? handshake = HeldHandshake;
        (IsHeld, HeldHandshake) = (false, null);
        return handshake;
    }

    internal void SendStopNotice() => _replies!.SendOutOfBand(this, StopNotice.Header);

    internal void SendEntryNotice(bool isOffered)
    {
        IsOfferedEntries = isOffered;
        _replies!.SendOutOfBand(this, QueueEntry.Notice(isOffered));
    }

    internal void MarkMoved()
    {
        Debug.Assert(this is { Stage: LinkStage.Serving, Session.IsLocal: false }, "Only an admitted global session can move.");
        HasMoved = true;
    }

    /// <summary>Asks the runtime to close the connection. If this is called twice, the first reason is kept.</summary>
    internal void RequestClose(CloseReason reason)
    {
        if (Close == CloseReason.None)
            Close = reason;
    }

    /// <summary>Enters the final stage, and drops the unanswered requests.</summary>
    internal void MarkClosed()
    {
        Debug.Assert(Stage != LinkStage.Closed, "A connection is closed once.");
        Stage = LinkStage.Closed;
        Queue.Clear();
    }

    /// <inheritdoc/>
    public override void Notify(WatchEventType type, string path, long zxid)
    {
        if (IsFlooded)
            return;

        int mark = Output.BeginFrame();
        var writer = new JuteWriter(Output);
        new ReplyHeader(WellKnownXid.Notification, zxid, ErrorCode.Ok).Write(ref writer);
        new WatcherEvent(type, EventState.SyncConnected, path).Write(ref writer);
        if (WantsSiblings && type == WatchEventType.NodeDeleted)
            _replies!.AppendSiblings(this, path, ref writer);
        writer.Flush();
        Output.EndFrame(mark);
        EventBytes += Output.Length - mark;
        _replies!.EventSent(this, Output.Length - mark - sizeof(int));
    }
}
