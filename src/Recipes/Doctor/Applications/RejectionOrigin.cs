namespace Coordination.Recipes.Doctor;

/// <summary>Separates what a change did from older rejections. An instance that holds back options reports every later change as rejected.</summary>
internal sealed class RejectionOrigin(ConfigurationCommit commit, IReadOnlyList<ConfigurationInstance> instances)
{
    private readonly ConfigurationInstance[] _rejecting = [.. instances.Where(static instance => instance.State == RolloutState.Rejected)];
    private readonly HashSet<string> _written = WrittenBy(commit);

    /// <summary>Whether an instance has shown that it cannot convert or validate the values of this very change.</summary>
    public bool IsInvalid => Array.Exists(_rejecting, FindsInvalid);

    /// <summary>Whether an instance rejects the change, or an older rejection keeps the change from the options that read it.</summary>
    public bool HasFailed => commit.Changes.Count > 0 && _rejecting.Length > 0
        && (IsThisChange || Array.Exists(_rejecting, instance => instance.HeldBack.Count == 0 || instance.Causes.Any(Concerns)));

    /// <summary>Whether an instance rejects something only since the change, or nothing suggests an older cause.</summary>
    public bool IsThisChange => Array.Exists(_rejecting, IsNew) || !Array.Exists(_rejecting, instance => IsOlder(instance) || MayBeOlder(instance));

    /// <summary>The names of the options that the instances hold back, or an empty string.</summary>
    public string HeldBack => HeldBackBy(_rejecting);

    /// <summary>Returns the instances. Those that reject only since the change come first, with the reason that it added.</summary>
    public ConfigurationInstance[] ForThisChange() =>
    [
        .. _rejecting.Where(IsNew).OrderBy(static instance => instance.RejectedBefore).Select(WithNewReason),
        .. instances.Where(instance => instance.State != RolloutState.Rejected || !IsNew(instance)),
    ];

    /// <summary>Names the rejections that the instances reported before a change that is rejected too.</summary>
    public IEnumerable<string> DescribeRejectionsBefore(Func<ConfigurationInstance, string> label) =>
        from instance in _rejecting
        where instance.RejectedBefore
        group instance by EarlierReason(instance) ?? instance.Reason into same
        select $"Another rejection began before this change {On([.. same], label)}: {same.Key}";

    /// <summary>Says what became of a change that did not cause the rejection.</summary>
    public string DescribeChange()
    {
        string all = Quantities.Count(instances.Count, "instance");
        ConfigurationInstance[] others = Array.FindAll(_rejecting, instance => !HasTaken(instance));
        if (commit.Changes.Count == 0)
            return "The configuration already had these values.";

        // The options that are held back may read the same keys as the valid ones, and a failed binding does not show which.
        if (others is [])
        {
            return Invariant($"This change is in effect on {instances.Count(HasTaken)} of {all}, ")
                + $"except in the options that are held back: {HeldBack}.";
        }

        if (Array.Exists(others, static instance => instance.HeldBack.Count == 0))
            return Invariant($"This change is stored, but may have no effect on {others.Length} of {all}.");

        return Invariant($"This change is stored, but on {others.Length} of {all} it does not reach the options that are held back: ")
            + $"{HeldBackBy(others)}. All other options, and IConfiguration, took it.";
    }

    /// <summary>Names the rejections that the change did not cause. The cause can be in any root, so no revision is named.</summary>
    public IEnumerable<string> DescribeOlderRejections(Func<ConfigurationInstance, string> label) =>
        from instance in _rejecting
        group instance by instance.Reason into same
        select $"A rejection {(same.Any(IsOlder) ? "began" : "may have begun")} before this change {On([.. same], label)}: {same.Key}";

    /// <summary>Includes the sections, because a section that is stored whole can have an entry of its own.</summary>
    private static HashSet<string> WrittenBy(ConfigurationCommit commit)
    {
        string[] keys = [.. commit.Changes.Select(static change => change.Key)];
        return new(keys.Concat(KeySections.SectionsOf(keys)).Select(InstanceReport.Clean), StringComparer.OrdinalIgnoreCase);
    }

    private static string On(ConfigurationInstance[] some, Func<ConfigurationInstance, string> label) =>
        $"on {Quantities.Count(some.Length, "instance")} ({Quantities.Some([.. some.Select(label)])})";

    private static string HeldBackBy(ConfigurationInstance[] some) =>
        Quantities.Some([.. some.SelectMany(static instance => instance.HeldBack).Distinct(StringComparer.Ordinal)]);

    private static string? EarlierReason(ConfigurationInstance instance) => instance.Earlier?.Rejection is { } reason ? InstanceReport.Clean(reason) : null;

    /// <summary>The options that were rejected because of any root when the rollout began.</summary>
    private static string[] HeldBackBefore(ConfigurationInstance instance) =>
        InstanceReport.Clean(instance.Earlier?.Rejection is null ? instance.Earlier?.RejectedElsewhere : instance.Earlier.HeldBack);

    private static string[] NewlyHeldBack(ConfigurationInstance instance) =>
        [.. instance.HeldBack.Except(HeldBackBefore(instance), StringComparer.Ordinal)];

    /// <summary>An instance reports only one reason, which can be that of its older rejection.</summary>
    private static ConfigurationInstance WithNewReason(ConfigurationInstance instance) =>
        instance.Reason == EarlierReason(instance) && NewlyHeldBack(instance) is [_, ..] options
            ? instance with { Reason = $"The change makes {Quantities.Some(options)} invalid." }
            : instance;

    private bool IsOlder(ConfigurationInstance instance) => commit.Changes.Count == 0 || instance.RejectedBefore;

    /// <summary>An instance can report late, for example when it first reads the invalid options.</summary>
    private bool MayBeOlder(ConfigurationInstance instance) => instance.LastGoodZxid < commit.Plan.Before.Zxid || BlamesOtherKeys(instance);

    private bool Concerns(RejectionCause cause) => cause.Keys.Any(_written.Contains);

    /// <summary>
    /// The options worked until these keys changed, and the change wrote every one of them. That proves nothing if the options were already
    /// rejected for another reason, such as a local file or another root.
    /// </summary>
    private bool FindsInvalid(ConfigurationInstance instance) => instance.Causes.Any(cause =>
        cause is { IsInvalid: true, Keys.Count: > 0 } && cause.Keys.All(_written.Contains)
        && instance.Earlier?.Causes?.Any(older => older is { IsInvalid: false } && older.Options == cause.Options) != true);

    /// <summary>Whether keys of another change, which can be a concurrent one, explain everything that the instance holds back.</summary>
    private bool BlamesOtherKeys(ConfigurationInstance instance) => instance.HeldBack.Count > 0 && !instance.Causes.Any(Concerns)
        && instance.HeldBack.All(options => instance.Causes.Any(cause => cause.Options == options && cause.IsInvalid));

    private bool IsNew(ConfigurationInstance instance)
    {
        if (commit.Changes.Count == 0 || BlamesOtherKeys(instance))
            return false;
        if (FindsInvalid(instance))
            return true;

        // An instance that has just started, and has never had valid values, cannot tell when they became invalid.
        if (!instance.RejectedBefore)
            return !MayBeOlder(instance) && (instance.Earlier is not null || instance.LastGoodZxid is not null);

        // An empty list means that the rejection is not limited to named options.
        return HeldBackBefore(instance).Length > 0 && instance.Earlier!.Zxids.Values.Max() >= commit.Plan.Before.Zxid
            && (instance.HeldBack.Count == 0 || NewlyHeldBack(instance).Length > 0);
    }

    /// <summary>Whether the instance applied the configuration, or created some valid options from every changed key.</summary>
    private bool HasTaken(ConfigurationInstance instance) => instance.State == RolloutState.Applied
        || (instance is { State: RolloutState.Rejected, HeldBack.Count: > 0 }
            && !commit.Changes.Select(static change => change.Key).Except(instance.Checked, StringComparer.OrdinalIgnoreCase).Any());
}
