using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Represents work that one instance runs at each scheduled time. Register it with <c>AddScheduledJob</c>.</summary>
/// <remarks>An occurrence runs at least once: after a crash or a lost session, it is repeated. Make the work idempotent.</remarks>
public interface IScheduledJob
{
    /// <summary>Runs one attempt.</summary>
    /// <param name="context">The occurrence, the attempt and the lock that protects it.</param>
    /// <param name="cancellationToken">
    /// A token that is canceled when the lock is lost, or <see cref="ScheduledJobOptions.GracePeriod"/> after the host begins to stop. The
    /// occurrence is then repeated, even if this method returns normally.
    /// </param>
    /// <returns>
    /// A task that represents the work. If it fails, the error is recorded and the occurrence is retried up to
    /// <see cref="ScheduledJobOptions.MaxRetries"/> times. By default, it is not retried.
    /// </returns>
    Task RunAsync(ScheduledJobContext context, CancellationToken cancellationToken);
}

/// <summary>Describes the current attempt of a scheduled job.</summary>
public sealed class ScheduledJobContext
{
    /// <summary>Gets the name of the job.</summary>
    public required string Name { get; init; }

    /// <summary>Gets the time of the occurrence, in UTC. It is the same for every attempt, so you can use it as an idempotency key.</summary>
    public required DateTimeOffset ScheduledTime { get; init; }

    /// <summary>Gets the number of this attempt at the occurrence, starting at 1.</summary>
    public int Attempt { get; init; } = 1;

    /// <summary>Gets a value that indicates whether the run was triggered manually.</summary>
    public bool IsManual { get; init; }

    /// <summary>Gets the services of this attempt's scope.</summary>
    public required IServiceProvider Services { get; init; }

    /// <summary>Gets the job's lock. Pass it to <see cref="IZnodeTransaction.GuardedBy"/>.</summary>
    public required IFenced Lock { get; init; }

    /// <summary>Gets the fencing token, which is greater than that of every earlier attempt of the job.</summary>
    public long FencingToken => Lock.FencingToken;
}
