using System.Runtime.ExceptionServices;

namespace Coordination.Client;

/// <summary>
/// Passes requests and actions from any thread to the owner of the I/O lock. Nothing can be added after <see cref="Close"/>, so the last
/// drain sees every item that was accepted.
/// </summary>
internal sealed class RequestInbox(WakeUp wake)
{
    private readonly Lock _gate = new();
    private List<PendingRequest> _requests = [];
    private List<PendingRequest> _drainedRequests = [];
    private List<Action> _actions = [];
    private List<Action> _drainedActions = [];
    private bool _isStarted;
    private bool _isClosed;

    public bool IsEmpty
    {
        get
        {
            lock (_gate)
                return _requests.Count == 0 && _actions.Count == 0;
        }
    }

    public bool IsStarted
    {
        get
        {
            lock (_gate)
                return _isStarted;
        }
    }

    /// <summary>
    /// Starts the I/O thread once, unless the inbox is closed. If <paramref name="start"/> throws, the next call tries again.
    /// </summary>
    public void Start(Action start)
    {
        lock (_gate)
        {
            if (_isStarted || _isClosed)
                return;

            start();
            _isStarted = true;
        }
    }

    /// <summary>Closes the inbox if the I/O thread was never started. If this returns true, the caller must drain the inbox.</summary>
    public bool TryCloseUnstarted()
    {
        lock (_gate)
        {
            if (_isStarted || _isClosed)
                return false;

            _isClosed = true;
            return true;
        }
    }

    public void Close()
    {
        lock (_gate)
            _isClosed = true;
    }

    /// <summary>Adds requests as one contiguous group, without waking the I/O thread. Returns false if the inbox is closed.</summary>
    public bool TryAdd(ReadOnlySpan<PendingRequest> requests)
    {
        lock (_gate)
        {
            if (_isClosed)
                return false;

            foreach (PendingRequest request in requests)
                _requests.Add(request);
            return true;
        }
    }

    /// <summary>Adds an action and wakes the I/O thread. Returns false if the inbox is closed.</summary>
    public bool TryPost(Action action)
    {
        lock (_gate)
        {
            if (_isClosed)
                return false;
            _actions.Add(action);
        }

        wake.Wake();
        return true;
    }

    /// <summary>Runs the posted actions before it queues the requests, so that an action's own requests precede later ones.</summary>
    /// <returns>The first exception of an action, or null. The remaining actions still run, because callers wait for them.</returns>
    public ExceptionDispatchInfo? Drain(RequestPipeline pipeline)
    {
        lock (_gate)
        {
            (_requests, _drainedRequests) = (_drainedRequests, _requests);
            (_actions, _drainedActions) = (_drainedActions, _actions);
        }

        ExceptionDispatchInfo? failure = null;
        foreach (Action action in _drainedActions)
        {
            try
            {
                action();
            }
            catch (Exception e)
            {
                failure ??= ExceptionDispatchInfo.Capture(e);
            }
        }

        _drainedActions.Clear();
        MoveRequests(pipeline);
        return failure;
    }

    /// <summary>
    /// Moves the requests to the pipeline, or returns false if a posted action is waiting. Only the I/O thread runs actions, and requests
    /// must not overtake them.
    /// </summary>
    public bool TryDrainRequests(RequestPipeline pipeline)
    {
        lock (_gate)
        {
            if (_actions.Count > 0)
                return false;
            (_requests, _drainedRequests) = (_drainedRequests, _requests);
        }

        MoveRequests(pipeline);
        return true;
    }

    private void MoveRequests(RequestPipeline pipeline)
    {
        foreach (PendingRequest request in _drainedRequests)
            pipeline.Enqueue(request);
        _drainedRequests.Clear();
    }
}
