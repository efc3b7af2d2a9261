namespace Coordination.Recipes;

/// <summary>
/// Defines background work that runs once for each partition, on one of the application's instances. Register it with
/// <c>AddPartitionedService&lt;T&gt;</c>.
/// </summary>
public interface IPartitionedService
{
    /// <summary>Works on one partition. Each run has its own dependency injection scope.</summary>
    /// <param name="partition">The partition, and the lock on it.</param>
    /// <param name="cancellationToken">
    /// A token that is canceled immediately when the lock is lost. When the partition moves or is removed, or the host stops,
    /// <see cref="Partition.EndRequestedToken"/> is canceled first, and this token follows after
    /// <see cref="PartitionedServiceOptions.GracePeriod"/>.
    /// </param>
    /// <returns>A task that represents the work. If it ends early, it runs again after <see cref="PartitionedServiceOptions.RestartDelay"/>.</returns>
    Task RunAsync(Partition partition, CancellationToken cancellationToken);
}
