namespace Coordination.Recipes;

/// <summary>A call's claim to <c>Count</c> places in a queue. Disposing it reports the outcome to the call's gate, if it has one.</summary>
internal sealed record Permit(ContenderQueue Queue, int Count, CancellationToken Canceled) : IDisposable
{
    public AttemptGate? Gate { get; set; }

    /// <summary>The round that has given the call one of its vacancies.</summary>
    public AttemptGate.Round? Turn { get; set; }

    /// <summary>Whether the call got its places. It stays null if the call throws.</summary>
    public bool? HasAcquired { get; set; }

    public void Dispose()
    {
        Turn?.EndTurn(isAnswered: HasAcquired is not null, Canceled.IsCancellationRequested);
        Gate?.Exit(hasFailed: HasAcquired is false);
    }
}
