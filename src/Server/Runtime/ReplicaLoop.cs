using System.Net;
using System.Runtime.ExceptionServices;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Threading;

namespace Coordination.Server.Runtime;

/// <summary>
/// The server's event loop. Each iteration passes all queued inputs to the replica, and then performs the I/O that the replica requested.
/// One thread at a time runs the loop, chosen by the <see cref="ILoopRunner"/>. Any exception in an iteration or from the disk is fatal:
/// the loop stops acknowledging and aborts all connections.
/// </summary>
internal sealed class ReplicaLoop : IConnectionEvents, IWatchedLoop, IDisposable
{
    private readonly Mailbox _mailbox = new();
    private readonly LoopLifetime _lifetime = new();
    private readonly Replica _replica;
    private readonly ReplicaLoopDependencies _dependencies;
    private readonly ILoopRunner _runner;
    private readonly StatisticsThread _background;
    private readonly DiskReserveMonitor _reserve;
    private readonly MemoryMonitor _memory;
    private readonly WatchMonitor _watches;
    private readonly SyncObserver _syncs;
    private readonly LogPipeline _log;
    private readonly SnapshotPipeline _snapshots;
    private readonly ClientTraffic _traffic;
    private readonly MemberDriver? _member;
    private readonly OutboxFlusher _flusher;
    private readonly TickScheduler _ticks;

    public ReplicaLoop(Replica replica, ReplicaLoopDependencies dependencies)
    {
        _replica = replica;
        _dependencies = dependencies;
        _runner = dependencies.Runner;
        _background = new StatisticsThread(CheckDisk, dependencies.ReserveCheckInterval, PostBriefly);
        _reserve = new DiskReserveMonitor(dependencies.Reserve, PostBriefly, _background.Enqueue, dependencies.Log);
        _memory = new MemoryMonitor(replica.Statistics, dependencies.Log);
        _watches = new WatchMonitor(replica, dependencies.Log.Memory);
        _syncs = new SyncObserver(dependencies.Log, dependencies.Metrics, dependencies.SlowSync, _reserve);
        _log = new LogPipeline(dependencies.Member?.Log ?? dependencies.Storage, PostBriefly, _syncs, ReplaceLoopThread);
        _snapshots = new SnapshotPipeline(replica, PostBriefly, _background.Enqueue, dependencies, _reserve, _log.EndFile);
        _traffic = new ClientTraffic(replica, dependencies, Post, PostBriefly, _background.Enqueue);
        _member = dependencies.Member is { } member ? new MemberDriver(replica, member, _snapshots, dependencies.Log, Post) : null;
        _flusher = new OutboxFlusher(replica, dependencies, _log, _traffic, _member?.Peers, Post);
        _ticks = new TickScheduler(replica, dependencies.Clock, _lifetime);
    }

    /// <summary>Runs the first iteration, which starts the session timeouts.</summary>
    public void Start()
    {
        _ticks.Start();
        _runner.Start(TryIterate, () => Post(new LoopInput(LoopInputKind.Time)));
        _reserve.CheckNow();
        _background.Start();
        Post(new LoopInput(LoopInputKind.Time));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _lifetime.MarkDisposed();
        _background.Dispose();
        _snapshots.Dispose();
        _log.Dispose();
        _runner.Dispose();
    }

    /// <summary>After the loop has ended, aborts new connections and runs queued calls, so that no caller hangs. Idempotent.</summary>
    private static void Reject(List<LoopInput> inputs)
    {
        foreach (LoopInput input in inputs)
        {
            if (input.Kind is LoopInputKind.Accepted or LoopInputKind.PeerAccepted or LoopInputKind.LeaderReached)
                (input.Target as ClientConnection)?.Abort();
            else if (input is { Kind: LoopInputKind.Call, Target: Action call })
                call();
        }
    }

    private void Post(LoopInput input)
    {
        if (_mailbox.Post(input))
            _runner.Wake(brief: false);
    }

    private void PostBriefly(LoopInput input)
    {
        if (_mailbox.Post(input))
            _runner.Wake(brief: true);
    }

    /// <summary>Checks for a hanging fsync and then for free space, in that order because a hung disk may block the second check.</summary>
    private void CheckDisk()
    {
        _syncs.CheckForHang();
        _reserve.CheckPeriodically();
    }

    /// <summary>
    /// Starts another thread for the event loop. The log thread calls this when an fsync blocks the current one. The posted timer input
    /// makes the new thread run an iteration, which finishes the work of the blocked iteration.
    /// </summary>
    private void ReplaceLoopThread()
    {
        Post(new LoopInput(LoopInputKind.Time));
        _runner.ReplaceThread();
    }

    /// <returns>False if the calling thread no longer owns the loop: the mailbox is empty, or another thread has taken over.</returns>
    private bool TryIterate()
    {
        if (_mailbox.TakeOrRelease() is not { } inputs)
            return false;

        try
        {
            if (!_lifetime.HasEnded)
                return Iterate(inputs);
            Reject(inputs);
        }
        catch (Exception e)
        {
            Fail(e, inputs);
        }

        return true;
    }

    private bool Iterate(List<LoopInput> inputs)
    {
        ReplicaTime time = _dependencies.Clock.Now;
        long now = time.MonotonicMilliseconds;
        _replica.BeginIteration(time);
        _traffic.BeginIteration(now, _log.WaitingBytes);
        _replica.HasSpaceForSessions = _reserve.HasSpaceForSessions;
        _member?.BeginIteration(time.PeerMilliseconds);
        _ticks.TickIfAdvanced(now);
        foreach (LoopInput input in inputs)
            Handle(input);
        _traffic.EndInputs();

        // Renew the sessions of stalled clients before the tick, which could otherwise expire them.
        if (_traffic.NextDueAt <= now)
            _traffic.CheckTime();
        _ticks.TickIfDue(now);
        _member?.CheckTime(time.PeerMilliseconds);

        _replica.CompleteIteration();
        SnapshotMemory.Enforce(_replica);
        if (!_flusher.Flush(_mailbox, _lifetime.IsStopping))
            return false;

        _memory.Check();
        _watches.Check();
        _member?.EndIteration();
        if (_replica.Ensemble is { } peer)
            _dependencies.Metrics.Replication.Sample(peer, time.WallMilliseconds);
        bool awaitsClients = _replica.HasAnnouncedStop && !_lifetime.ClientsLeft.IsCompleted;
        if (awaitsClients && !_replica.Links.Any(static link => link.WantsStopNotice))
            _lifetime.MarkClientsLeft();
        if (!_lifetime.IsStopping || !TryCompleteStop())
        {
            long outputDueAt = _member is null ? _flusher.NextDueAt : time.FromPeer(_member.Peers.NextDueAt);
            _runner.WakeAt(Math.Min(_ticks.PlanNext(), Math.Min(_traffic.NextDueAt, outputDueAt)));
        }

        return true;
    }

    private void Handle(in LoopInput input)
    {
        LastInput = input.Kind;
        switch (input.Kind)
        {
            case LoopInputKind.Accepted:
                _traffic.Accept((ClientConnection)input.Target!);
                break;
            case LoopInputKind.Readable:
                _traffic.Readable((ClientConnection)input.Target!);
                break;
            case LoopInputKind.Writable:
                _traffic.Writable((ClientConnection)input.Target!);
                break;
            case LoopInputKind.LogPersisted:
                _flusher.Persisted(new Zxid(input.Number));
                break;
            case LoopInputKind.SnapshotDue:
                _snapshots.Prepare();
                break;
            case LoopInputKind.SnapshotReady:
                _snapshots.Begin((SnapshotWriter?)input.Target);
                break;
            case LoopInputKind.SnapshotRefused:
                _snapshots.Refused(input.Number);
                break;
            case LoopInputKind.SnapshotNext:
                _snapshots.Continue();
                break;
            case LoopInputKind.WaitingNext:
                _flusher.ProcessWaitingReads();
                break;
            case LoopInputKind.ContinueResponse:
                _traffic.ContinueResponses();
                break;
            case LoopInputKind.StatisticsCollected:
                _traffic.StatisticsCollected(input.Target!);
                break;
            case LoopInputKind.DiskReserve:
                _replica.SetDiskReserve(input.Number != 0);
                if (input.Number != 0)
                    _snapshots.FreeSpace();
                break;
            case LoopInputKind.DiskShort:
                _snapshots.FreeSpace();
                break;
            case LoopInputKind.Call:
                ((Action)input.Target!)();
                break;
            case LoopInputKind.Fault:
                ExceptionDispatchInfo.Throw((Exception)input.Target!);
                break;
            default:
                _member?.Peers.TryHandle(input);
                break;
        }
    }

    /// <summary>
    /// Completes a graceful stop if possible. Call it last in an iteration: once the stop is complete, another thread disposes of the log
    /// and the snapshot writer.
    /// </summary>
    private bool TryCompleteStop()
    {
        _traffic.StopReading();
        bool isDrained = _flusher.IsLogDurable && !_replica.HasWaitingResponses && !_replica.HasRequestsInFlight;
        if (isDrained)
        {
            _traffic.CloseAll();
            _flusher.Flush(_mailbox, isStopping: true);
        }

        if (_traffic.Clients.Count > 0 || !isDrained)
        {
            if (!_lifetime.IsStopForced)
                return false;
            _traffic.AbortAll();
        }

        _member?.Peers.Traffic.AbortAll();
        _lifetime.CompleteStop();
        return true;
    }

    private void Fail(Exception reason, List<LoopInput> inputs)
    {
        _lifetime.BeginFailure(reason);
        try
        {
            _traffic.AbortAll();

            // Callers may be waiting on inputs that follow the failed one. Reject the inputs, so that those callers do not hang.
            Reject(inputs);
            _member?.Peers.Traffic.AbortAll();
            _dependencies.Log.Faulted(reason);
        }
        catch (Exception)
        {
            // Logging can throw again if the application's logger caused the failure. The host still sees the failure through Faulted.
        }

        _lifetime.CompleteFailure(reason);
    }

    /// <summary>Writes a snapshot that includes everything applied so far, and returns its zxid once it is durable.</summary>
    /// <exception cref="InvalidOperationException">The server is not serving, or the snapshot could not be written.</exception>
    public async Task<Zxid> TakeSnapshotAsync()
    {
        Task<Zxid> written = await CallAsync((_, _) => _snapshots.Request()).ConfigureAwait(false);
        return await UnlessEndedAsync(written).ConfigureAwait(false);
    }

    /// <summary>Disconnects all clients of a standalone server and replaces its state. Returns the new last zxid.</summary>
    /// <param name="install">
    /// Makes the new state durable, on the log thread. After a <see cref="BackupException"/>, the server continues with the old state.
    /// </param>
    /// <exception cref="InvalidOperationException">The server has stopped or failed.</exception>
    public async Task<Zxid> RestoreAsync(Func<ReplicaLoopDependencies, RecoveredState> install)
    {
        TaskCompletionSource<Zxid> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await CallAsync((_, _) => SetRestoring(true)).ConfigureAwait(false);

        // Queue the install in a later loop iteration, so that the log thread first writes the remaining proposals of the old state.
        await CallAsync((_, _) =>
        {
            _log.Submit(Install);
            return true;
        }).ConfigureAwait(false);
        return await UnlessEndedAsync(result.Task).ConfigureAwait(false);

        void Install()
        {
            try
            {
                Resume(install(_dependencies));
            }
            catch (BackupException e)
            {
                Resume(state: null);
                result.SetException(e);
            }
        }

        void Resume(RecoveredState? state) => PostBriefly(new LoopInput(LoopInputKind.Call, () =>
        {
            if (_lifetime.HasEnded)
                return;
            if (state is not null)
            {
                _replica.Restore(state);
                result.SetResult(state.LastZxid);
            }

            SetRestoring(false);
        }));
    }

    /// <summary>Stops or resumes every source of transactions and snapshots: clients, session expiry and container cleanup.</summary>
    private bool SetRestoring(bool isRestoring)
    {
        _dependencies.Restore.IsRestoring = _ticks.IsPaused = isRestoring;
        if (isRestoring)
        {
            _snapshots.Suspend();
            _traffic.DisconnectSessions();
        }
        else
        {
            _snapshots.Allow();
        }

        return isRestoring;
    }

    private async Task<T> UnlessEndedAsync<T>(Task<T> task)
    {
        await Task.WhenAny(task, Faulted, _lifetime.Disposed).ConfigureAwait(false);
        return task.IsCompleted ? await task.ConfigureAwait(false) : throw _lifetime.EndedException();
    }

    // Any thread can call the members below. They access the loop's state only through the mailbox.

    /// <inheritdoc cref="LoopLifetime.Faulted"/>
    public Task<Exception> Faulted => _lifetime.Faulted;

    /// <inheritdoc/>
    public Exception? Failure => _lifetime.Failure;

    /// <inheritdoc/>
    public int? Iteration => _lifetime.Disposed.IsCompleted ? null : _mailbox.Iteration;

    /// <inheritdoc/>
    public LoopInputKind LastInput { get; private set; }

    /// <inheritdoc/>
    public void Wake()
    {
        if (!_lifetime.HasEnded)
            PostBriefly(new LoopInput(LoopInputKind.Time));
    }

    public RevocationGuard Revocations => _traffic.Revocations;

    /// <summary>The quorum port and the connection to the leader. Null on a standalone server.</summary>
    public LearnerTransport? Learners => _member?.Learners;

    /// <inheritdoc/>
    public void Accepted(ClientConnection connection) => Post(new LoopInput(LoopInputKind.Accepted, connection));

    /// <inheritdoc/>
    public void Readable(ClientConnection connection) => Post(new LoopInput(LoopInputKind.Readable, connection));

    /// <inheritdoc/>
    public void Writable(ClientConnection connection) => Post(new LoopInput(LoopInputKind.Writable, connection));

    /// <inheritdoc/>
    public void Refused(IPEndPoint remoteAddress, ConnectionLimit limit)
    {
        _dependencies.Metrics.ConnectionRefused();
        _dependencies.Log.ConnectionRefused(remoteAddress, limit);
    }

    /// <inheritdoc/>
    public void IdentityRefused(IPEndPoint remoteAddress, ClientCertificate certificate)
    {
        Refused(remoteAddress, ConnectionLimit.PerAddress);
        _dependencies.Log.Handshakes.IdentityRefused(remoteAddress, certificate.Subject);
    }

    /// <inheritdoc/>
    public void CertificateRejected(IPEndPoint remoteAddress, string reason, string? expiredKey)
    {
        _dependencies.Metrics.HandshakeFailed();
        _dependencies.Log.Handshakes.CertificateRejected(remoteAddress, reason, expiredKey);
    }

    /// <inheritdoc/>
    public Task<byte> AnswerProbeAsync() => CallAsync(static (_, traffic) => traffic.ProbeAnswer);

    /// <inheritdoc/>
    public void OutOfDescriptors() => _dependencies.Log.OutOfDescriptors();

    /// <inheritdoc/>
    public void OutOfMemory(IPEndPoint remoteAddress) => _dependencies.Log.Memory.ConnectionOutOfMemory(remoteAddress);

    /// <inheritdoc/>
    public void AcceptFailed(string reason) => _dependencies.Log.AcceptFailed(reason);

    /// <inheritdoc/>
    public void HandshakeFailed(IPEndPoint remoteAddress, string reason)
    {
        _dependencies.Metrics.HandshakeFailed();
        _dependencies.Log.Handshakes.HandshakeFailed(remoteAddress, reason);
    }

    /// <inheritdoc/>
    public void Failed(Exception reason) => Post(new LoopInput(LoopInputKind.Fault, reason));

    /// <summary>Stops at once: connections are aborted, and nothing more is acknowledged.</summary>
    public void Kill() => Failed(new OperationCanceledException("The server was killed."));

    /// <summary>Runs a consensus input, such as an election notification, on the loop.</summary>
    public void PostToMember(Action<ZabPeer> input) => Post(new LoopInput(LoopInputKind.Member, () => input(_replica.Ensemble!)));

    /// <summary>Records the memory limit that another member has reported. Any thread may call it.</summary>
    public void ReportMemoryLimit(long sid, long limit) => PostToMember(_ => _member!.Memory.Report(sid, limit));

    /// <summary>Closes the connections to the members that the <see cref="LinkGate"/> now blocks.</summary>
    public void CutBlocked() => PostToMember(_ => _member!.Peers.Traffic.CutBlocked());

    /// <summary>Runs a function on the loop, where it can use the replica. Its exceptions go to the caller and do not fail the loop.</summary>
    /// <exception cref="InvalidOperationException">The server has stopped or failed.</exception>
    public async Task<T> CallAsync<T>(Func<Replica, ClientTraffic, T> call)
    {
        if (Faulted.IsCompleted || _lifetime.Disposed.IsCompleted)
            throw _lifetime.EndedException();

        TaskCompletionSource<T> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(new LoopInput(LoopInputKind.Call, (Action)Run));
        await Task.WhenAny(result.Task, _lifetime.Disposed).ConfigureAwait(false);
        return result.Task.IsCompleted ? await result.Task.ConfigureAwait(false) : throw _lifetime.EndedException();

        void Run()
        {
            try
            {
                result.TrySetResult(_lifetime.HasEnded ? throw _lifetime.EndedException() : call(_replica, _traffic));
            }
            catch (Exception e)
            {
                result.TrySetException(e);
            }
        }
    }

    /// <summary>Transfers leadership, and waits until this member serves clients again as a follower.</summary>
    /// <param name="successor">The new leader. Null selects the first follower that can take over without an election.</param>
    /// <returns>The outcome. It is empty after a timeout, if the server has stopped, or if it won the next election itself.</returns>
    public async Task<TransferOutcome> TransferLeadershipAsync(long? successor, TimeSpan timeout, TimeProvider time)
    {
        Task<TransferOutcome> outcome = await CallAsync((_, _) => _member!.TransferLeadership(successor)).ConfigureAwait(false);
        await Task.WhenAny(outcome, Faulted, _lifetime.Disposed, Task.Delay(timeout, time)).ConfigureAwait(false);
        return outcome.IsCompletedSuccessfully ? await outcome.ConfigureAwait(false) : default;
    }

    /// <summary>Sends the <see cref="StopNotice"/>, and waits until its recipients have finished their requests and disconnected.</summary>
    /// <param name="cancellationToken">Ends the wait, without an exception.</param>
    public async Task AnnounceStopAsync(CancellationToken cancellationToken)
    {
        PostBriefly(new LoopInput(LoopInputKind.Call, () =>
        {
            if (!_lifetime.HasEnded)
                _replica.AnnounceStop();
        }));
        Task ended = Task.WhenAny(_lifetime.ClientsLeft, Faulted);
        await ended.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Stops gracefully: answers the requests that were read, makes them durable and closes the connections.</summary>
    /// <param name="cancellationToken">Stops waiting for clients and the disk, and aborts the connections.</param>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        Post(new LoopInput(LoopInputKind.Call, (Action)_lifetime.BeginStop));
        await using CancellationTokenRegistration registration =
            cancellationToken.Register(() => Post(new LoopInput(LoopInputKind.Call, (Action)_lifetime.ForceStop)));
        await Task.WhenAny(_lifetime.Drained, Faulted);
    }
}
