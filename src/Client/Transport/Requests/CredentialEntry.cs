namespace Coordination.Client;

/// <summary>A credential and the wait for its acceptance. Apart from the wait, it is used only on the I/O thread.</summary>
internal sealed class CredentialEntry(CoordinationCredential credential)
{
    private readonly TaskCompletionSource _accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isAbandoned;

    public CoordinationCredential Credential { get; } = credential;

    /// <summary>When the credential was last sent.</summary>
    public TimeSpan SentAt { get; set; }

    /// <summary>Completes when a server has accepted the credential.</summary>
    public Task Acceptance => _accepted.Task;

    /// <summary>Records that the caller has stopped waiting. The credential is kept. Thread-safe.</summary>
    public void Abandon() => _isAbandoned = true;

    public bool IsSameAs(CredentialEntry other) => other.Credential.Scheme == Credential.Scheme && other.Credential.Data == Credential.Data;

    /// <summary>Whether this entry supersedes an earlier one, which has the same credential and no waiting caller.</summary>
    /// <remarks>An entry whose own caller has already stopped waiting supersedes nothing, because it needs no response.</remarks>
    public bool Replaces(CredentialEntry earlier) => !_isAbandoned && earlier._isAbandoned && IsSameAs(earlier);

    /// <summary>Shares the outcome of an earlier entry that has the same credential.</summary>
    public async Task JoinAsync(CredentialEntry earlier)
    {
        await earlier.Acceptance.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        _accepted.TrySetFromTask(earlier.Acceptance);
        _ = _accepted.Task.Exception;
    }

    public void Accept() => _accepted.TrySetResult();

    /// <summary>Fails the wait because the client is closed.</summary>
    public void Fail(string? authenticationFailure)
    {
        _accepted.TrySetException(ServerErrors.OfClosedClient(authenticationFailure));

        // Observe the exception, because there may be no waiting caller.
        _ = _accepted.Task.Exception;
    }
}
