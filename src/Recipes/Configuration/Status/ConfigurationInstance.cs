namespace Coordination.Recipes;

/// <summary>Specifies whether a running instance applied or rejected the configuration.</summary>
public enum RolloutState
{
    /// <summary>The instance has not confirmed the configuration. It is lagging, disconnected or stopped, lost its session, or a subscriber lacks the change.</summary>
    Unknown,

    /// <summary>The instance uses the configuration.</summary>
    Applied,

    /// <summary>The instance rejected some or all of the configuration. See <see cref="ConfigurationInstance.HeldBack"/>.</summary>
    Rejected,
}

/// <summary>Describes one running application instance and whether it applied the configuration.</summary>
public sealed record ConfigurationInstance
{
    /// <summary>Gets an identifier that stays the same while the source runs.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the name of the application, or an empty string if the report cannot be read.</summary>
    public string Application { get; init; } = "";

    /// <summary>Gets the name of the machine, or an empty string if the report cannot be read.</summary>
    public string Host { get; init; } = "";

    /// <summary>Gets the process id, or 0 if the report cannot be read.</summary>
    public int ProcessId { get; init; }

    /// <summary>Gets the zxid of the newest change that the instance has processed, or 0 if its root does not exist.</summary>
    public long Zxid { get; init; }

    /// <summary>Gets whether the instance applied or rejected the configuration.</summary>
    public RolloutState State { get; init; }

    /// <summary>
    /// Gets the reason why the state is not <see cref="RolloutState.Applied"/>, or <see langword="null"/> if it is. The reason is one line
    /// and never contains a configuration value.
    /// </summary>
    public string? Reason { get; init; }

    /// <summary>
    /// Gets the stored keys that probably do not have their intended effect in this instance. Versions before 0.3.0 report none.
    /// </summary>
    public IReadOnlyList<ConfigurationWarning> Warnings { get; init; } = [];

    /// <summary>Gets the last 50 changed keys from which the instance has created no options. Versions before 0.4.0 report none.</summary>
    public IReadOnlyList<string> NotChecked { get; init; } = [];

    /// <summary>Gets the keys in <see cref="NotChecked"/> that are no longer stored, if the instance has applied the configuration.</summary>
    public IReadOnlyList<string> DeletedKeys { get; init; } = [];

    /// <summary>Gets the changed keys whose current value this instance, or another one that reads the same znodes, has checked.</summary>
    /// <remarks>
    /// Only instances that have applied the configuration count, each with up to 500 keys that changed while it ran. Versions before 0.7.0
    /// report none.
    /// </remarks>
    public IReadOnlyList<string> CheckedByAny { get; init; } = [];

    /// <summary>Gets the options that rejected the stored values. If there are any, all other options have accepted them.</summary>
    /// <remarks>The list is empty if the rejection also has another cause or concerns over 50 options, and for versions before 0.8.0.</remarks>
    public IReadOnlyList<string> HeldBack { get; init; } = [];

    /// <summary>Gets the zxid of the last configuration that a rejecting instance could use, or <see langword="null"/> if it is not known.</summary>
    public long? LastGoodZxid { get; init; }

    /// <summary>Gets a value indicating whether the instance already rejected this root, or the same options, when the rollout began.</summary>
    public bool RejectedBefore { get; init; }

    /// <summary>What the instance reported when the rollout began, or null if it had no report. Clean its text before you print it.</summary>
    internal InstanceReport? Earlier { get; init; }

    /// <summary>The changed keys from whose current value this instance has created options, even if it rejects others.</summary>
    internal IReadOnlyList<string> Checked { get; init; } = [];

    internal IReadOnlyList<RejectionCause> Causes { get; init; } = [];

    /// <summary>What the instance does with each key, or null if it has no readable report.</summary>
    internal ReportedKeys? Keys { get; init; }
}
