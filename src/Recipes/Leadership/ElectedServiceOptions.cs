namespace Coordination.Recipes;

/// <summary>Provides options for an <see cref="ElectedBackgroundService"/>.</summary>
/// <remarks>
/// The options use the service's key as their name, for example
/// <c>services.Configure&lt;ElectedServiceOptions&gt;("/leaders/invoices", section)</c>.
/// </remarks>
public sealed class ElectedServiceOptions : ElectionOptions
{
    /// <summary>
    /// Gets or sets how long the service waits after its work has returned or thrown before it rejoins the election. The service is not the
    /// leader during this time. The default is 1 second.
    /// </summary>
    public TimeSpan RestartDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets or sets how long the leader's work can continue after the host begins to stop, the maximum term is reached or a leadership
    /// transfer is requested. The default is zero.
    /// </summary>
    /// <remarks>
    /// <see cref="LeaderTerm.EndRequestedToken"/> is canceled at the start of this period and the stopping token at its end. The period
    /// must fit within the host's shutdown timeout. At shutdown, it begins on <c>ApplicationStopping</c>, so the periods of all services
    /// run at the same time. It does not apply when leadership is lost.
    /// </remarks>
    public TimeSpan GracePeriod { get; set; }

    /// <summary>
    /// Gets or sets a value that indicates whether the instance stays the leader after its work has returned, so that the work runs once
    /// per term. The default is <see langword="false"/>: the instance resigns, and the next leader runs the work again.
    /// </summary>
    /// <remarks>
    /// The term still ends when leadership is lost, the host stops, or <see cref="LeaderTerm.EndRequestedToken"/> is canceled. Work that
    /// throws always ends the term, so that it is retried.
    /// </remarks>
    public bool RunOncePerTerm { get; set; }

    /// <inheritdoc/>
    internal override string? Violation()
    {
        if (RestartDelay < TimeSpan.Zero || RestartDelay > LongestTime)
            return Invariant($"{nameof(RestartDelay)} must be between zero and {LongestTime.Days} days, for example \"00:00:05\" for 5 s.");
        if (GracePeriod < TimeSpan.Zero || GracePeriod > LongestTime)
            return Invariant($"{nameof(GracePeriod)} must be between zero and {LongestTime.Days} days, for example \"00:00:05\" for 5 s.");
        return base.Violation();
    }
}
