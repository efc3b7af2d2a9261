namespace Coordination.Recipes;

/// <summary>Provides the options that are common to all election participants.</summary>
public abstract class ElectionOptions : BindableOptions
{
    // Timers support at most 2^32 milliseconds, which is just over 49 days.
    private protected static readonly TimeSpan LongestTime = TimeSpan.FromDays(49);

    private protected ElectionOptions()
    {
    }

    /// <summary>Gets or sets the ID that other participants see. The default is the host name and process ID.</summary>
    public string? ParticipantId { get; set; }

    /// <summary>
    /// Gets or sets how long leadership is considered valid while the client is disconnected. The default is
    /// <see cref="HoldPolicy.Deadline"/>.
    /// </summary>
    public HoldPolicy Policy { get; set; }

    /// <summary>Gets or sets the znode naming of the election. The default is <see cref="ElectionLayout.Latch"/>.</summary>
    public ElectionLayout Layout { get; set; }

    /// <summary>
    /// Gets or sets a value that indicates whether this participant refuses to lead while the path has a participant with another
    /// <see cref="Layout"/>. By default, such a participant is reported, and waited for if it is earlier.
    /// </summary>
    public bool RejectIncompatibleContenders { get; set; }

    /// <summary>
    /// Gets or sets the time after which <see cref="LeaderTerm.EndRequestedToken"/> is canceled, so that leadership rotates. The maximum is
    /// 49 days. The default is <see langword="null"/>, which means no limit.
    /// </summary>
    public TimeSpan? MaximumTerm { get; set; }

    internal virtual string? Violation()
    {
        if (MaximumTerm <= TimeSpan.Zero || MaximumTerm > LongestTime)
        {
            return Invariant($"{nameof(MaximumTerm)} must be positive and at most {LongestTime.Days} days, for example \"12:00:00\" for 12 hours, ")
                + "or null for no limit.";
        }

        return null;
    }
}
