using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>What the guards know about the configuration at one moment. The report, the health check and the fallback file all follow it.</summary>
internal sealed class ConfigurationVerdict(OptionsGuards guards)
{
    /// <summary>Whether <c>ValidateOnStart</c> may yet reject the values. It is read first, so that no rejection in between is missed.</summary>
    public bool IsProvisional { get; } = guards.Awaited.Any();

    public bool HoldsBackFirstFile { get; } = guards.AwaitedByFile(exists: false).Any();

    public bool HoldsBackExistingFile { get; } = guards.AwaitedByFile(exists: true).Any();

    public OptionsFailure[] Failures { get; } =
        [.. guards.All.SelectMany(static guard => guard.Failures(), static (guard, failure) => failure with { Label = guard.Label })];

    /// <summary>Omits the client's options, which can search the whole configuration without checking it.</summary>
    public OptionsAttempt[] Successes { get; } =
        [.. guards.All.Where(static guard => guard.Type != typeof(CoordinationOptions)).SelectMany(static guard => guard.Successes)];

    /// <summary>It is no rejection, so it undoes no change and does not hold back the fallback file.</summary>
    public string? LostSubscriber { get; } = guards.All.FirstOrDefault(static guard => guard.HasLostSubscriber) is { } lost
        ? $"A subscriber to {lost.Label} threw an exception and receives no more changes. Subscribe again, or restart the instance."
        : null;

    public OptionsFailure[] Rejections => Array.FindAll(Failures, static failure => failure.IsRejection);

    public string[] HeldBack => [.. Rejections.Select(static failure => failure.Label).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];

    public bool HasListenerFailed(CoordinationConfigurationProvider provider) => provider.ListenerError is { } thrown
        && new AggregateException(thrown).Flatten().InnerExceptions.Any(error => !guards.Reported.TryGetValue(error, out _));

    /// <summary>A source reports a failure in a section that it supplies or has deleted. If no source supplies it, they all report it.</summary>
    public OptionsFailure? RejectionOf(CoordinationConfigurationProvider provider) => Array.Find(Rejections, failure =>
        failure.Attempt.Reads.Touch(provider.Values)
        || failure.Attempt.Reads.Touch(provider.State.Approved)
        || !guards.Providers().Any(other => failure.Attempt.Reads.Touch(other.Values)));

    public InstanceReport Complete(InstanceReport report, CoordinationConfigurationProvider provider) => report with
    {
        RejectedElsewhere = report.Rejection is null ? HeldBack : null,
        Causes = [.. report.Causes ?? [], .. Rejections.Take(InstanceReport.MaxCauses).Select(failure => failure.CauseIn(provider))],
        LostSubscriber = LostSubscriber,
    };

    /// <summary>Whether options get another value than the stored one, so that their read of a key did not check it.</summary>
    public bool IsOverridden(ConfigurationValues stored, string key)
    {
        // Inside a scope, this does not count as a direct read by the application.
        using var scope = new SnapshotScope();
        return stored.Keys.TryGetValue(key, out string? value) && guards.Configuration![key] != value;
    }

    public ConfigurationWarning[] WarningsOf(CoordinationConfigurationProvider provider)
    {
        using var scope = new SnapshotScope();
        ConfigurationValues stored = SnapshotScope.ValuesOf(provider);
        IEnumerable<ConfigurationWarning> ofBinding = guards.All.SelectMany(static guard => guard.Successes.SelectMany(guard.FindingsOf))
            .Where(finding => finding.Warning is not null && stored.Has(finding.Key))
            .Where(finding => !finding.IsUnknownKey || !Successes.Any(other => other.Reads.Reach(finding.Key)))
            .Select(static finding => new ConfigurationWarning(finding.Key, $"'{finding.Key}' {finding.Warning}"));
        IEnumerable<ConfigurationWarning> ofSetup = Failures.Where(static failure => !failure.IsRejection)
            .Where(failure => failure.Attempt.Reads.Last is null || failure.Attempt.Reads.Touch(stored))
            .Select(static failure => new ConfigurationWarning(
                failure.Attempt.Reads.Roots.FirstOrDefault(""), $"{failure.Reason} No earlier values are in use, so this blocks no other change."));
        return
        [
            .. ofSetup.Distinct(),
            .. provider.Registration.EarlyReads?.Warnings(provider) ?? [],
            .. SourceConflicts.Find(stored, guards.Configuration!).Concat(ofBinding)
                .DistinctBy(static warning => warning.Key, StringComparer.OrdinalIgnoreCase)
                .OrderBy(static warning => warning.Key, StringComparer.OrdinalIgnoreCase),
        ];
    }
}
