using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides options for the locks of a client.</summary>
public sealed class LockOptions : BindableOptions
{
    // Timers support at most 2^32 milliseconds, which is just over 49 days.
    private static readonly TimeSpan LongestHoldTime = TimeSpan.FromDays(49);

    /// <summary>Gets or sets the parent path of locks that are created by name. The default is <c>/locks</c>.</summary>
    public string BasePath { get; set; } = "/locks";

    /// <summary>
    /// Gets or sets the owner description that is stored in lock znodes for diagnostics. The default is the host name and process ID.
    /// </summary>
    public string? Identity { get; set; }

    /// <summary>
    /// Gets or sets how long a lock is considered held while the client is disconnected. The default is <see cref="HoldPolicy.Deadline"/>.
    /// </summary>
    public HoldPolicy Policy { get; set; }

    /// <summary>
    /// Gets or sets how lock znodes are named. The default is <see cref="ContenderNaming.Curator"/>. Semaphores, job leases and partitions
    /// ignore this setting.
    /// </summary>
    public ContenderNaming Naming { get; set; }

    /// <summary>
    /// Gets or sets the time after which a holder's <c>HandleLostToken</c> is canceled. The lock stays held until its handle is disposed.
    /// The maximum is 49 days. The default is <see langword="null"/>, which means no limit. Jobs, job leases and partitions ignore it.
    /// </summary>
    public TimeSpan? MaximumHoldTime { get; set; }

    /// <summary>
    /// Gets or sets a value that indicates whether an acquisition throws <see cref="InvalidOperationException"/> while the lock has a
    /// contender with another <see cref="Naming"/>. The check costs one read. By default, such a contender is reported, and waited for if it is
    /// earlier.
    /// </summary>
    public bool RejectIncompatibleContenders { get; set; }

    /// <summary>
    /// Whether the lock is part of another recipe. Such locks have few parents, so the client leaves their deletion to the server. They
    /// wait by design, so a long wait is not reported.
    /// </summary>
    internal bool IsPart => Recipe != RecipeNames.Lock;

    /// <summary>The recipe that metrics and spans name for the lock: one of <see cref="RecipeNames"/>.</summary>
    internal string Recipe { get; private init; } = RecipeNames.Lock;

    /// <summary>
    /// Returns the options for a lock inside another recipe. It always uses Curator's naming, because no other clients lock its path and
    /// the Medallion naming does not support guarded transactions.
    /// </summary>
    internal LockOptions AsPartOf(string recipe) => new() { Identity = Identity, Policy = Policy, Recipe = recipe };

    /// <summary>Returns the path under which the client deletes the empty parents that it created for a lock.</summary>
    /// <returns>The base path if the lock is under it. Otherwise, the first segment of the lock's path.</returns>
    internal ZnodePath? TemporaryParentsOf(ZnodePath path)
    {
        if (IsPart)
            return default;

        if (ZnodePath.Violation(BasePath) is null)
        {
            ZnodePath basePath = BasePath;
            if (path.IsAtOrBelow(basePath))
                return basePath;

            // This lock's znode is an ancestor of the base path, so it must not be deleted either.
            if (basePath.IsAtOrBelow(path))
                return path;
        }

        int slash = path.Value.IndexOf('/', 1);
        return slash < 0 ? ZnodePath.Root : new ZnodePath(path.Value[..slash]);
    }

    /// <summary>Whether the lock's path is among the application's own znodes, where a value that is written is meant to stay.</summary>
    internal bool IsOutsideBasePath(ZnodePath path) => ZnodePath.Violation(BasePath) is not null || !path.IsAtOrBelow(BasePath);

    internal ContenderQueue ToQueue(RecipeContext context, ZnodePath path, QueueRules rules, ContenderKind kind) => new(context, path, rules, kind)
    {
        TemporaryParentsUnder = TemporaryParentsOf(path),
        RefusesValuesInParents = IsOutsideBasePath(path),
        RejectsIncompatible = RejectIncompatibleContenders,
    };

    internal ContenderIdentity ToIdentity(RecipeContext context) => Identity is null ? context.LockIdentity : new(Identity);

    internal static string? HoldTimeViolation(TimeSpan? time) => time <= TimeSpan.Zero || time > LongestHoldTime
        ? Invariant($"{nameof(MaximumHoldTime)} must be positive and at most {LongestHoldTime.Days} days, ")
            + "for example \"00:05:00\", or null for no limit."
        : null;

    internal static TimeSpan? CheckHoldTime(TimeSpan? maximumHoldTime) => HoldTimeViolation(maximumHoldTime) is { } violation
        ? throw new ArgumentOutOfRangeException(nameof(maximumHoldTime), maximumHoldTime, OneLine(violation))
        : maximumHoldTime;

    internal LockOptions WithMaximumHoldTime(TimeSpan? maximumHoldTime)
    {
        var copy = (LockOptions)MemberwiseClone();
        copy.MaximumHoldTime = CheckHoldTime(maximumHoldTime);
        return copy;
    }
}
