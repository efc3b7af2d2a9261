using System.Runtime.ExceptionServices;

namespace Coordination.Client;

/// <content>
/// The members that any thread may call. Waking the I/O thread costs more than a request, so while that thread sleeps, a caller briefly
/// takes the I/O lock and sends the request itself.
/// </content>
internal sealed partial class SessionLoop
{
    /// <summary>How long a released lock may keep holding the session: its znode is deleted, and it only waits for a thread.</summary>
    private static readonly TimeSpan HoldReleaseTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Runs a short action under the I/O lock. The action must not be application code. A closed client drops it.</summary>
    public void Post(Action action) => _inbox.TryPost(action);

    /// <summary>Replaces the server list with the ensemble's current members.</summary>
    public void Follow(ServerAddress[] servers) => Post(() => _connector.Servers.Replace(servers, Random.Shared));

    /// <summary>Adds a credential, which is sent now and on every later connection.</summary>
    public void Authenticate(CredentialEntry entry)
    {
        if (!_inbox.TryPost(() => _driver.AddCredential(entry)))
            entry.Fail(AuthenticationFailure);
    }

    /// <summary>Sends requests together and in order, or queues them for the I/O thread.</summary>
    public void Send(params ReadOnlySpan<PendingRequest> requests)
    {
        TimeSpan giveUpAt = _clock.Now + _operationTimeout;
        foreach (PendingRequest request in requests)
            request.GiveUpAt = giveUpAt;
        if (_ioLock.IsHeldByCurrentThread)
        {
            // Internal requests keep their order: the removal of a watch must not be sent after a read that sets it again.
            foreach (PendingRequest request in requests)
                _requests.Enqueue(request);
        }
        else if (_inbox.TryAdd(requests))
        {
            SendOrWake();
        }
        else
        {
            foreach (PendingRequest request in requests)
                FailClosed(request);
        }
    }

    /// <summary>
    /// Adds 1 or -1 to the number of callers with a demand. A caller counts at every level up to its own, so that a reader of one counter
    /// cannot miss it while it changes levels.
    /// </summary>
    public void ChangeHolds(SessionDemand demand, int change)
    {
        if (demand >= SessionDemand.Confirmed)
            Interlocked.Add(ref _confirmedHolds, change);
        if (demand >= SessionDemand.Held)
            Interlocked.Add(ref _holds, change);
        if (Interlocked.Add(ref _reservations, change) == 0)
            Volatile.Read(ref _holdsReleased)?.TrySetResult();
        SendOrWake();
    }

    /// <summary>Waits briefly for callers that are releasing the session. Never fails, even if a caller keeps holding it.</summary>
    public async Task WaitForReleasedHoldsAsync()
    {
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _holdsReleased, released);
        if (!IsReserved)
            return;
        await released.Task.WaitAsync(HoldReleaseTimeout, Time.Timeouts)
            .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Starts closing the session gracefully. The I/O thread ends afterward.</summary>
    public void BeginClose()
    {
        if (_inbox.TryCloseUnstarted())
            End();
        else
            Post(_driver.BeginClose);
    }

    /// <summary>Ends the I/O thread and leaves the session alive.</summary>
    /// <returns>The session, or null if there is none.</returns>
    /// <exception cref="InvalidOperationException">A caller depends on the session.</exception>
    public async Task<SessionTicket?> DetachAsync()
    {
        var detached = new TaskCompletionSource<SessionTicket?>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_inbox.IsStarted || !_inbox.TryPost(Detach))
            return null;
        await Task.WhenAny(detached.Task, _ended.Task);
        SessionTicket? ticket = detached.Task.IsCompleted ? await detached.Task : null;
        await _ended.Task;
        return ticket;

        // Runs under the I/O lock, so it sees every current hold on the session, and no later request is sent.
        void Detach()
        {
            if (IsReserved && _session.State != SessionState.Closed)
            {
                detached.SetException(new InvalidOperationException(
                    "Cannot detach the session while a lock, lease or leadership term is held or awaited, or HoldSession is in effect. "
                    + "They could not be released afterward. Release them first."));
                return;
            }

            detached.SetResult(Ticket);
            _session.Close();
        }
    }

    private void SendOrWake()
    {
        // An I/O thread that is awake checks for work before it sleeps. If this call comes from one of its inline continuations, the
        // request is sent in the next iteration, together with any others that the continuations make.
        while ((_wake.IsWaiting || _completions.IsCompletingOnAnotherThread) && HasWork)
        {
            if (!_ioLock.TryEnter())
                return;

            bool isDone = false;
            try
            {
                isDone = _driver.TrySendNow(_inbox, Demand, _nextIterationAt) && _completions.IsEmpty;
            }
            catch (Exception e)
            {
                // A partial request may have been written, and other callers may have queued theirs. The I/O thread handles the failure.
                _callerFailure = ExceptionDispatchInfo.Capture(e);
            }
            finally
            {
                _ioLock.Exit();
            }

            if (!isDone)
            {
                _wake.Wake();
                return;
            }
        }
    }

    private void FailClosed(PendingRequest request)
    {
        string? failure = AuthenticationFailure;
        request.Fail(failure is null ? RequestFailure.Closed : RequestFailure.AuthenticationFailed, failure ?? "");

        // The caller has not started to await the request, so no continuation runs here.
        (request as IAwaited)?.Release();
    }
}
