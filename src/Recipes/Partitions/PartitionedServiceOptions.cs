namespace Coordination.Recipes;

/// <summary>Provides options for an <see cref="IPartitionedService"/>.</summary>
/// <remarks>The name of the options is the service's path, or <c>"key:path"</c> with a keyed builder.</remarks>
public sealed class PartitionedServiceOptions : BindableOptions
{
    /// <summary>
    /// Gets or sets how long work can continue after its partition has moved or was removed, or the host has begun to stop. The default is zero.
    /// </summary>
    /// <remarks>The period must fit within the host's shutdown timeout. It does not apply when the lock is lost.</remarks>
    public TimeSpan GracePeriod { get; set; }

    /// <summary>
    /// Gets or sets the delay before work that has returned or thrown runs again. It doubles with each further failure in a row. The default is
    /// 1 second.
    /// </summary>
    public TimeSpan RestartDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets or sets the delay at which <see cref="RestartDelay"/> stops doubling. A run that lasts longer resets the delay. The default is
    /// 30 seconds.
    /// </summary>
    public TimeSpan MaxRestartDelay { get; set; } = TimeSpan.FromSeconds(30);

    /// <inheritdoc cref="LockOptions.Identity"/>
    public string? Identity { get; set; }

    /// <inheritdoc cref="LockOptions.Policy"/>
    public HoldPolicy Policy { get; set; }

    internal (string Option, TimeSpan? Value)[] Durations() =>
        [(nameof(GracePeriod), GracePeriod), (nameof(RestartDelay), RestartDelay), (nameof(MaxRestartDelay), MaxRestartDelay)];

    internal string? Violation()
    {
        if (RestartDelay == TimeSpan.Zero)
            return $"{nameof(RestartDelay)} must be positive, so that failures can back off.";

        return Durations().Where(static duration => duration.Value < TimeSpan.Zero || duration.Value > TimeSpan.FromDays(1))
            .Select(static duration => $"{duration.Option} must be between zero and one day, for example \"00:00:05\" for 5 s.")
            .FirstOrDefault();
    }
}
