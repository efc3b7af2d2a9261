using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Represents several leases of one semaphore that were acquired together.</summary>
/// <remarks>
/// <c>await using</c> waits for the release of all leases; <c>using</c> only starts it. Disposal never throws because of a network failure,
/// and it is safe to dispose more than once.
/// </remarks>
public interface IDistributedSemaphoreLeases : IAsyncDisposable, IDisposable
{
    /// <summary>
    /// Gets the individual leases. You can dispose a lease early; the other members of this handle then apply to the remaining leases.
    /// </summary>
    IReadOnlyList<IDistributedSemaphoreHandle> Leases { get; }

    /// <summary>
    /// Gets a token that is canceled as soon as any lease is lost or must be assumed lost. Releasing the leases does not cancel it.
    /// </summary>
    CancellationToken HandleLostToken { get; }

    /// <inheritdoc cref="IFenced.CreateLinkedTokenSource"/>
    CancellationTokenSource CreateLinkedTokenSource(CancellationToken cancellationToken = default) =>
        CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, HandleLostToken);

    /// <summary>Gets the remaining time for which all leases are guaranteed to be held, or zero if any lease is lost.</summary>
    TimeSpan SafeFor { get; }

    /// <summary>Confirms that all leases are still held, using one round trip that requires a quorum.</summary>
    /// <param name="cancellationToken">A token to cancel the wait.</param>
    /// <returns>
    /// <see langword="true"/> if all leases are held; <see langword="false"/> if any lease is lost or the result cannot be determined.
    /// </returns>
    ValueTask<bool> ConfirmAsync(CancellationToken cancellationToken = default);
}
