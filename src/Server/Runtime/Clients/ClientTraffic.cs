using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Replication;
using Coordination.Server.Statistics;

namespace Coordination.Server.Runtime.Clients;

/// <summary>
/// Reads request frames from client connections into the replica, sends the replies, and closes connections. Limits are enforced by helper
/// classes such as <see cref="Backpressure"/>. Only the event loop calls it.
/// </summary>
internal sealed class ClientTraffic
{
    /// <summary>After this many socket reads from one connection, the other connections are served.</summary>
    private const int MaxConsecutiveReads = 16;

    /// <summary>An output buffer larger than this is shrunk after sending, so that idle connections use little memory.</summary>
    private const int MaxKeptOutput = 4096;

    /// <summary>The size of an idle connection's output buffer.</summary>
    private const int IdleOutput = 256;

    private readonly Replica _replica;
    private readonly ReplicaLoopDependencies _dependencies;
    private readonly TrafficLimits _limits;
    private readonly ServerMetrics _metrics;
    private readonly Action<LoopInput> _post;
    private readonly Dictionary<long, ConnectedClient> _clients = [];

    /// <summary>Connections that have more to read, but have used up their share of this event loop iteration.</summary>
    private readonly List<ClientConnection> _served = [];
    private readonly TrafficTimer _timer = new();
    private readonly AdmissionControl _admission;
    private readonly ConnectionBudget _connections;
    private readonly Backpressure _backpressure;
    private readonly ReplyBudget _replies;
    private readonly ReceiveBudget _receiving;
    private readonly LargeReadQueue _largeReads;
    private readonly ClientHeartbeats _heartbeats;
    private readonly SlowReaderGuard _slowReaders;
    private readonly ConnectionDeadlines _deadlines;
    private readonly FourLetterResponder _responder;
    private long _lastId;

    /// <param name="post">Posts an input for a later event loop iteration.</param>
    /// <param name="postBriefly">Posts an input from a background thread, which may then run at most one loop iteration.</param>
    public ClientTraffic(
        Replica replica, ReplicaLoopDependencies dependencies, Action<LoopInput> post, Action<LoopInput> postBriefly, Action<Action> runInBackground)
    {
        _replica = replica;
        _dependencies = dependencies;
        _limits = dependencies.Limits;
        _metrics = dependencies.Metrics;
        _post = post;
        Revocations = new RevocationGuard(replica, dependencies.Log);
        _admission = new AdmissionControl(replica, dependencies);
        _connections = new ConnectionBudget(replica, dependencies);
        _backpressure = new Backpressure(replica, _limits, _timer, post);
        replica.ResponseBudget = _replies = new ReplyBudget(replica.Statistics, _limits, dependencies.Clock);
        _receiving = new ReceiveBudget(_limits.MaxReceivingBytes);
        _largeReads = new LargeReadQueue(replica, _limits, dependencies.Clock);
        _heartbeats = new ClientHeartbeats(replica, _timer, _limits.HeartbeatTimeout);
        _slowReaders = new SlowReaderGuard(replica, _limits, _timer, dependencies.Log, _metrics);
        _deadlines = new ConnectionDeadlines(_limits, _timer, dependencies.Log, _metrics);
        _responder = new FourLetterResponder(dependencies.Commands, post, () => runInBackground(
            () => postBriefly(new LoopInput(LoopInputKind.StatisticsCollected, dependencies.Commands.CollectStatistics()))));
    }

    public IReadOnlyCollection<ConnectedClient> Clients => _clients.Values;

    public RevocationGuard Revocations { get; }

    /// <inheritdoc cref="ConnectionDeadlines.SessionlessCount"/>
    public int SessionlessCount => _deadlines.SessionlessCount;

    /// <summary>The current answer to a <see cref="ServingProbe"/>.</summary>
    public byte ProbeAnswer => _backpressure.IsStopping || _replica.HasAnnouncedStop ? ServingProbe.NotServing : _heartbeats.ProbeAnswer;

    public ClientMemory Memory => _connections.Usage;

    /// <inheritdoc cref="SlowReaderGuard.UnreadBytes"/>
    public long UnreadBytes => _slowReaders.UnreadBytes;

    /// <inheritdoc cref="AdmissionControl.DropProbability"/>
    public double DropProbability => _admission.DropProbability;

    /// <inheritdoc cref="AdmissionControl.TokenDeficit"/>
    public Summary TokenDeficit => _admission.TokenDeficit;

    /// <summary>
    /// Calls <paramref name="create"/> to build a list for a four-letter command's response. While many responses are in flight, a list
    /// with the same <paramref name="name"/> is reused for up to a second, to save memory.
    /// </summary>
    public T Share<T>(string name, Func<T> create)
        where T : class => _responder.Share(name, create, _timer.Now);

    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="bytesToLog">The bytes that are waiting for the disk.</param>
    public void BeginIteration(long now, int bytesToLog)
    {
        _timer.Now = now;
        _heartbeats.BeginIteration();
        _backpressure.BytesToLog = bytesToLog;
        _replies.BeginIteration();
        _replica.State.Watches!.ConnectionBytes = _connections.AdmittedBytes;
        _slowReaders.AdjustLimit(_connections.AdmittedBytes);
        _largeReads.BeginIteration(now, UnreadBytes, _slowReaders.MaxUnreadBytes);
    }

    public void Accept(ClientConnection connection)
    {
        if (_backpressure.IsStopping || IsRevoked(connection))
        {
            connection.Abort();
            return;
        }

        ConnectedClient client = new(connection, ++_lastId, _timer.Now);
        _clients.Add(client.Link.Id, client);
        _deadlines.Add(client);
        _metrics.ConnectionOpened();
        _connections.Add(client);

        // Evict the oldest connection instead of the new one, so that silent connections cannot keep clients and probes out.
        while (_connections.IsExceeded && _deadlines.TakeOldestSessionless() is { } oldest)
        {
            _connections.ReportRejected(oldest, Clients);
            Abort(oldest);
        }

        if (!client.IsClosed && connection.Read())
            Receive(client);
    }

    /// <summary>Reads from a connection after bytes have arrived or a limit has been lifted.</summary>
    public void Readable(ClientConnection connection)
    {
        connection.EndRead();
        if (connection.Owner is not ConnectedClient { IsClosed: false } client)
            return;

        Receive(client);
        _heartbeats.Observe(client);
    }

    /// <summary>
    /// Runs after an event loop iteration has handled its inputs. Connections that used up their read budget are queued after those that
    /// were not read at all. Otherwise a few busy clients would always come first, and the sessions of the others would expire.
    /// </summary>
    public void EndInputs()
    {
        if (_largeReads.Next is not null && _largeReads.DueAt <= _timer.Now)
        {
            // Reset the limit on reply bytes, so that small reads cannot starve the large reads, which have their own limit.
            _replies.Renew();
            _largeReads.ServeSlice(ServeLargeRead);
        }

        _heartbeats.EndInputs();
        _backpressure.RotateWriters();
        foreach (ClientConnection connection in _served)
            ReadLater(connection);
        _served.Clear();
    }

    private bool IsRevoked(ClientConnection connection) => Revocations.Rejects(connection.Certificate, connection.RemoteAddress);

    private void ReadLater(ClientConnection connection) => _post(new LoopInput(LoopInputKind.Readable, connection));

    private void ServeLargeRead(ConnectedClient client)
    {
        _backpressure.Remove(client);
        Receive(client);
    }

    /// <summary>Passes complete frames to the replica until none is left, a limit is reached or the connection ends.</summary>
    private void Receive(ConnectedClient client)
    {
        IterationBudget budget = new(_limits, _dependencies.Clock);
        for (int reads = 0; client is { IsClosing: false, PendingCommand: 0, Response: null }; reads++)
        {
            _connections.Growth.Observe(client);
            if ((!client.IsAttached && !Attach(client)) || !TakeFrames(client, ref budget))
                return;

            if (client.Connection.HasEnded)
            {
                if (client.HasSession)
                    _metrics.ConnectionDropped();
                Close(client);
                return;
            }

            if (reads == MaxConsecutiveReads)
            {
                _served.Add(client.Connection);
                return;
            }

            if (!client.Connection.Read())
                return;
        }
    }

    /// <summary>Registers a connection with the replica once four bytes arrive. Returns false if it carries no session.</summary>
    private bool Attach(ConnectedClient client)
    {
        AnswerProbe(client);
        if (!client.Connection.TryPeekWord(out int word))
            return true;

        if (_dependencies.Commands.IsCommand(word))
        {
            ReceiveCommand(client, word);
            return false;
        }

        if (IsAbandonedResume(client.Connection, word))
        {
            Abort(client);
            return false;
        }

        client.IsAttached = true;
        _replica.Accept(client.Link, client.Connection.Certificate?.Subject);
        return true;
    }

    /// <summary>Answers a probe, unless this connection has had an answer from the event loop.</summary>
    private void AnswerProbe(ConnectedClient client)
    {
        if (client.Connection.SentBytes > 0 || client.Connection.IsSending || !client.Connection.Received.StartsWith(ServingProbe.Question))
            return;

        client.Connection.Take(ServingProbe.Question.Length);
        client.Link.Output.GetSpan(1)[0] = ProbeAnswer;
        client.Link.Output.Advance(1);
        Send(client);
    }

    /// <summary>
    /// Whether the client asked only to resume a session, and has disconnected since. A member finds such handshakes after a pause. Accepting
    /// one would take the session from the member that the client uses now.
    /// </summary>
    private static bool IsAbandonedResume(ClientConnection connection, int length)
    {
        // The length prefix, the protocol version, the last zxid and the timeout precede the session id.
        const int SessionIdOffset = 20;
        bool resumes = connection.Received.Length >= SessionIdOffset + sizeof(long)
            && BinaryPrimitives.ReadInt64BigEndian(connection.Received[SessionIdOffset..]) != 0;
        return resumes && connection.Received.Length - sizeof(int) == length && connection.PollEnd();
    }

    private void ReceiveCommand(ConnectedClient client, int word)
    {
        Span<byte> command = stackalloc byte[_dependencies.Commands.LengthOf(word)];
        if (client.Connection.TryPeek(command))
        {
            long argument = command.Length > sizeof(int) ? BinaryPrimitives.ReadInt64BigEndian(command[sizeof(int)..]) : 0;
            if (_responder.Begin(client, word, argument, this))
                SendResponseSlice(client);
        }
        else if (client.Connection.HasEnded)
        {
            Close(client);
        }
        else if (client.Connection.Read())
        {
            ReadLater(client.Connection);
        }
    }

    /// <returns>Whether the caller should read more bytes from the socket.</returns>
    private bool TakeFrames(ConnectedClient client, ref IterationBudget budget)
    {
        while (true)
        {
            if (!_backpressure.MayReceive(client) || _largeReads.TryDefer(client))
            {
                if (!budget.IsUnused)
                    _backpressure.MarkServed(client);
                Stall(client);
                return false;
            }

            if (budget.IsUsedUp() || _replies.IsUsedUp())
            {
                if (budget.IsUnused)
                    ReadLater(client.Connection);
                else
                    _served.Add(client.Connection);
                return false;
            }

            int limit = client.SentHandshake ? _limits.MaxFrame : Math.Min(_limits.MaxFrame, _limits.MaxHandshake);
            switch (client.Connection.TryTake(limit, out ReadOnlySpan<byte> frame))
            {
                case FrameStatus.Incomplete when client.Connection.HasEnded || _receiving.TryReserve(client):
                    return true;
                case FrameStatus.Incomplete:
                    Stall(client);
                    return false;
                case FrameStatus.Refused:
                    client.Connection.TryPeekWord(out int length);
                    _dependencies.Log.FrameRefused(client.Connection.RemoteAddress, length, limit);
                    Close(client);
                    return false;
            }

            if (client.ReservedBytes > 0)
                _receiving.Release(client);
            if (!Admit(client, frame))
            {
                Close(client);
                return false;
            }

            client.SentHandshake = true;
            budget.Take(frame.Length);
            long workBefore = _largeReads.WorkFor(client.Link);
            _replica.Receive(client.Link, frame);
            _largeReads.Charge(client, workBefore);
            _admission.Track(client, frame.Length);
            if (client.Link.Close != CloseReason.None)
                return false;
        }
    }

    private bool Admit(ConnectedClient client, ReadOnlySpan<byte> frame) =>
        _admission.Admit(client, frame, _timer.Now) && (client.SentHandshake || _connections.TryAdmit(client, frame, Clients));

    private void Stall(ConnectedClient client)
    {
        if (client.IsStalled)
            return;

        if (_backpressure.IsThrottled(client.Link))
            _metrics.RequestThrottled();
        _backpressure.Stall(client);
        _slowReaders.Count(client);
    }

    /// <summary>When <see cref="CheckTime"/> is due next, in monotonic milliseconds.</summary>
    public long NextDueAt => _timer.NextDueAt;

    /// <summary>Sends the pending output of each listed connection, and closes those that the replica has marked for closing.</summary>
    public void SendDirty(List<ClientLink> dirty)
    {
        // Abort instead of closing gracefully, so that a revoked client receives nothing more. Its session stays until it expires, because
        // the client may resume it with a renewed certificate.
        if (Revocations.Refresh())
            _clients.Values.Where(client => IsRevoked(client.Connection)).ToList().ForEach(Abort);

        foreach (ClientLink link in dirty)
            Flush((ConnectedClient)link.Owner!);

        if (UnreadBytes > _slowReaders.MaxUnreadBytes)
            _slowReaders.SelectLargest(Clients).ForEach(Abort);
        if (_connections.IsOvergrown)
            _connections.Reclaim(Abort);
        _metrics.UnreadBytes = UnreadBytes;
        _backpressure.ResumeAll();
        if (_largeReads.Next is not { } next)
            return;

        if (_largeReads.DueAt <= _timer.Now)
            ReadLater(next.Connection);
        else
            _timer.CheckBy(_largeReads.DueAt);
    }

    /// <summary>Continues sending after a full socket has drained.</summary>
    public void Writable(ClientConnection connection)
    {
        connection.EndSend();
        if (connection.Owner is not ConnectedClient { IsClosed: false } client)
            return;

        Flush(client);
        _responder.Enqueue(client);
        _backpressure.Resume(client);
    }

    /// <summary>Sends the next part of a four-letter command's response, to the client that has waited longest.</summary>
    public void ContinueResponses()
    {
        if (_responder.TakeNext() is { } client)
            SendResponseSlice(client);
    }

    public void StatisticsCollected(object statistics) => _responder.StatisticsCollected(statistics, this);

    /// <summary>Disconnects clients that have missed a deadline, and renews the sessions of clients whose reading is paused.</summary>
    public void CheckTime()
    {
        _timer.Reset();
        foreach (ConnectedClient client in _deadlines.TakeOverdue())
            Abort(client);
        _slowReaders.KeepReadersAlive();
        _backpressure.KeepStalledAlive();
        _heartbeats.SendDue();
        while (_slowReaders.TakeOverdue() is { } client)
            Abort(client);
    }

    /// <summary>Stops reading requests and accepting connections. Requests that were already read are still answered.</summary>
    public void StopReading() => _backpressure.IsStopping = true;

    /// <summary>Closes every connection after its output has been sent.</summary>
    public void CloseAll()
    {
        foreach (ConnectedClient client in _clients.Values.ToArray())
            Close(client);
    }

    /// <summary>Aborts every connection that is registered with the replica. Four-letter command connections stay open.</summary>
    public void DisconnectSessions()
    {
        foreach (ConnectedClient client in _clients.Values.Where(static client => client.IsAttached).ToArray())
            Abort(client);
    }

    /// <summary>Aborts every connection without calling the replica, which may have failed. No further response is sent.</summary>
    public void AbortAll()
    {
        StopReading();
        foreach (ConnectedClient client in _clients.Values)
        {
            client.IsClosed = true;
            client.Connection.Abort();
            _slowReaders.Remove(client);
        }

        _clients.Clear();
        _backpressure.Clear();
    }

    private static void Send(ConnectedClient client)
    {
        int length = client.Link.Output.Length;
        if (length == 0)
            return;

        client.Connection.Send(client.Link.Output);
        client.Link.EventBytes = 0;
        if (length > MaxKeptOutput || client.Connection.HasSmallBuffers)
            client.Link.Output.Shrink(IdleOutput);
    }

    private void SendResponseSlice(ConnectedClient client)
    {
        if (!_responder.WriteSlice(client))
        {
            Close(client);
            return;
        }

        Flush(client);
        _responder.Enqueue(client);
    }

    /// <summary>Sends the client's output unless its socket is full, and counts unsent bytes toward the output limits.</summary>
    private void Flush(ConnectedClient client)
    {
        if (client.IsClosed)
            return;

        if (client.LargeBytes > 0)
            _admission.Release(client, client.Link.Queue.RequestBytes);
        if (!client.Connection.IsSending)
        {
            client.Backlog = 0;
            Send(client);
        }
        else if (_slowReaders.HasTooManyEvents(client))
        {
            Abort(client);
            return;
        }

        _slowReaders.Count(client);
        if (client.Link.Close != CloseReason.None || client.IsClosing)
            Close(client);
    }

    /// <summary>Closes a connection after its output has been sent.</summary>
    private void Close(ConnectedClient client)
    {
        if (client.IsClosed)
            return;

        Detach(client);
        if (!client.Connection.IsSending)
            Send(client);
        if (client.Connection.IsSending)
        {
            _deadlines.BeginClosing(client);
            return;
        }

        if (client.Link.Close == CloseReason.SessionClosed)
            client.Connection.CloseFinished();
        else
            client.Connection.Close();
        Remove(client);
    }

    private void Abort(ConnectedClient client)
    {
        if (client.IsClosed)
            return;

        Detach(client);
        client.Connection.Abort();
        Remove(client);
    }

    /// <summary>Removes a connection from the replica as soon as it starts closing, because no later reply will be sent.</summary>
    private void Detach(ConnectedClient client)
    {
        if (client.IsClosing)
            return;

        client.IsClosing = true;
        if (client.IsAttached)
            _replica.Disconnected(client.Link);
    }

    private void Remove(ConnectedClient client)
    {
        client.IsClosed = true;
        _clients.Remove(client.Link.Id);
        _connections.Remove(client);
        _admission.Release(client, inFlight: 0);
        _receiving.Release(client);
        _slowReaders.Remove(client);
        _responder.Remove(client);
        _deadlines.Remove(client);
        _backpressure.Remove(client);
        client.Link.Output.Shrink(IdleOutput);
        _metrics.ConnectionClosed();
    }
}
