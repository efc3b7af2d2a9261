namespace Coordination.Client;

/// <summary>A credential, and a task that completes when a server accepts it. Other threads may only await or abandon that task.</summary>
internal sealed class CredentialEntry(CoordinationCredential credential)
{
    private readonly TaskCompletionSource _accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isAbandoned;

    public CoordinationCredential Credential { get; } = credential;

    public TimeSpan SentAt { get; set; }

    public Task Acceptance => _accepted.Task;

    /// <summary>Records that the caller has stopped waiting. The credential is kept. Thread-safe.</summary>
    public void Abandon() => _isAbandoned = true;

    public bool IsSameAs(CredentialEntry other) => other.Credential.Scheme == Credential.Scheme && other.Credential.Data == Credential.Data;

    /// <summary>
    /// Whether this entry replaces an earlier one: both have the same credential, and only this entry's caller is still waiting.
    /// </summary>
    public bool Replaces(CredentialEntry earlier) => !_isAbandoned && earlier._isAbandoned && IsSameAs(earlier);

    public async Task JoinAsync(CredentialEntry earlier)
    {
        await earlier.Acceptance.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        _accepted.TrySetFromTask(earlier.Acceptance);
        _ = _accepted.Task.Exception;
    }

    public void Accept() => _accepted.TrySetResult();

    /// <summary>Fails <see cref="Acceptance"/> because the client is closed.</summary>
    public void Fail(string? authenticationFailure)
    {
        _accepted.TrySetException(ServerErrors.OfClosedClient(authenticationFailure));

        // Observe the exception, because there may be no waiting caller.
        _ = _accepted.Task.Exception;
    }
}
