using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A request that a caller awaits. Its exceptions report <c>path</c>, which is relative to the chroot.</summary>
internal abstract class AwaitedRequest<TResult>(OpCode type, DisconnectRule disconnectRule, ZnodePath? path) : PendingRequest(type, disconnectRule), IAwaited
{
    private readonly TaskCompletionSource<TResult> _source = NewInlineCompletion();
    private CancellationTokenRegistration _cancellation;
    private CancellationToken _token;
    private TResult _result = default!;
    private Exception? _error;

    public Task<TResult> Task => _source.Task;

    /// <summary>
    /// Whether the caller has stopped waiting. This checks the token directly, because the token's callback may still be waiting for the
    /// thread pool, and a request meant for a lost session must not be sent in the next session.
    /// </summary>
    public override bool IsAbandoned => _source.Task.IsCompleted || _token.IsCancellationRequested;

    private string Where => path is { } named ? $" for {named}" : "";

    /// <summary>Lets a token end the wait. An unsent request is dropped, and the response to a sent request is ignored.</summary>
    public void CancelWith(CancellationToken cancellationToken)
    {
        if (cancellationToken.CanBeCanceled)
        {
            _token = cancellationToken;
            _cancellation = cancellationToken.UnsafeRegister(
                static request => NoInlineContext.Complete(
                    static request => request._source.TrySetCanceled(request._token), (AwaitedRequest<TResult>)request!),
                this);
        }
    }

    /// <inheritdoc/>
    public override void Fail(RequestFailure failure, string detail) => Refuse(failure switch
    {
        RequestFailure.OutcomeUnknown => new OutcomeUnknownException(
            $"The {Type} request{Where} was sent, but the connection was lost before the response arrived. It may have been applied, "
            + $"so read the current state before you retry. {detail}",
            path),
        RequestFailure.Closed => new ObjectDisposedException(nameof(CoordinationClient)),
        RequestFailure.AuthenticationFailed => new AuthenticationFailedException(detail),
        RequestFailure.TooLarge => new CoordinationException(
            ErrorCode.BadArguments, $"The {Type} request{Where} was not sent. {detail}", path),
        _ => new ConnectionUnavailableException($"The {Type} request{Where} failed because no connection was available. {detail}", path),
    });

    /// <inheritdoc/>
    public virtual void Release()
    {
        // Unregister first, because the continuation may run inline for a long time. Unregister does not wait for a running callback.
        _cancellation.Unregister();
        if (_error is null)
            _source.TrySetResult(_result);
        else
            _source.TrySetException(_error);
    }

    /// <summary>Completes the task with the given result, without waiting for the server's response.</summary>
    protected void Release(TResult result)
    {
        _cancellation.Unregister();
        _source.TrySetResult(result);
    }

    /// <summary>Stores the result. The caller's task completes with it later, in <see cref="Release()"/>.</summary>
    protected void Succeed(TResult result) => _result = result;

    /// <summary>Stores the exception. The caller's task fails with it later, in <see cref="Release()"/>.</summary>
    protected void Refuse(Exception error) => _error = error;

    // Inline continuations are deliberate: the I/O thread chooses where the caller continues when it completes the task.
    private static TaskCompletionSource<TResult> NewInlineCompletion() => new(TaskCreationOptions.None);
}
