namespace Coordination.Recipes;

/// <summary>Decides whether the application accepts its configuration. The report, the health check and the fallback file all follow it.</summary>
/// <param name="providers">Returns the host's current providers.</param>
internal sealed class ConfigurationVerdict(
    ILiveOptions[] options, IConfigurationCheck[] checks, KnownViolations known, Func<IEnumerable<CoordinationConfigurationProvider>> providers)
{
    /// <summary>Canceled once the host has started.</summary>
    public CancellationToken Started { get; init; }

    /// <summary>Returns why live options cannot be created, which keeps a host from starting, or null.</summary>
    public (Exception Error, string Rejection)? StartupError()
    {
        foreach (ILiveOptions live in options)
        {
            if (live.Check() is { } error)
            {
                return (new InvalidOperationException($"The configuration for {live.Name} is invalid: {error.Message}", error),
                    live.Rejection() ?? ConfigurationRejection.SeeLog);
            }
        }

        return null;
    }

    /// <summary>Returns the current violations, including those that the host started with.</summary>
    public ConfigurationViolation[] Violations() =>
        [.. checks.SelectMany(static check => Run(check.Violations, static failure => new(failure, [], failure)))];

    public bool Approves(CoordinationConfigurationProvider provider)
    {
        known.KeepOnly(Violations());

        // ValidateOnStart may yet stop the host because of a stored value.
        bool breaksOptions = Tolerated().Any(violation => violation.Error is not null && Supplies(provider.Values, violation));
        if (breaksOptions && !Started.IsCancellationRequested)
            return false;
        return !Rejections().Any() && !HasListenerFailed(provider);
    }

    /// <summary>Returns the reason for a source's status report, or null if the application uses its values.</summary>
    public string? RejectionOf(CoordinationConfigurationProvider provider) =>
        Rejections().FirstOrDefault(violation => Concerns(violation, provider))?.Reason
        ?? (HasListenerFailed(provider) ? $"A change listener threw. {ConfigurationRejection.SeeLog}" : null);

    public IEnumerable<ConfigurationWarning> WarningsOf(CoordinationConfigurationProvider provider) =>
    [
        .. Tolerated().Where(violation => !violation.IsTentative && Supplies(provider.Values, violation)).Select(WarningOf).Distinct(),
        .. provider.Registration.EarlyReads?.Warnings(provider) ?? [],
        .. provider.Lists?.Warnings(provider.Values) ?? [],
        .. checks.SelectMany(check => Run(() => check.Warnings(provider), static failure => new("", failure))),
    ];

    /// <summary>Returns the sentences for the health check. They contain no error details, which can quote secret values.</summary>
    public IEnumerable<string> Problems() =>
    [
        .. options.Where(static live => live.Check() is not null)
            .Select(static live => $"The configuration for {live.Name} is invalid, so its last valid values are in use."),
        .. Violations().Where(known.Blocks).Select(static violation => $"A configuration change was rejected. {violation.Reason}")
            .Distinct(StringComparer.Ordinal),
        .. providers().Where(HasListenerFailed)
            .Select(static provider => $"A change listener failed on the latest configuration under {provider.Source.Root}."),
    ];

    /// <summary>Turns a check's exception into a finding, because checks run the application's code.</summary>
    private static T[] Run<T>(Func<IEnumerable<T>> check, Func<string, T> failed)
    {
        try
        {
            return [.. check()];
        }
        catch (Exception e)
        {
            return [failed($"Checking the configuration threw {e.GetType().Name}.")];
        }
    }

    private static ConfigurationWarning WarningOf(ConfigurationViolation tolerated) =>
        new(tolerated.Sections[0], $"{tolerated.Reason} No stored change since the instance started caused this, so it blocks no other change.");

    private static bool Supplies(ConfigurationValues values, ConfigurationViolation violation) =>
        violation.Sections.Any(section => section.Length == 0 || values.Keys.ContainsKey(section) || values.ChildrenOf(section).Any());

    /// <summary>
    /// A source reports a violation in a section that it supplies, or supplied until it broke the options by deleting it. If no source
    /// supplies the section, they all report it.
    /// </summary>
    private bool Concerns(ConfigurationViolation violation, CoordinationConfigurationProvider provider) =>
        Supplies(provider.Values, violation)
        || Supplies(provider.State.Approved, violation)
        || !providers().Any(other => Supplies(other.Values, violation));

    private IEnumerable<ConfigurationViolation> Rejections() => options
        .Select(static live => live.Rejection() is { } reason ? new ConfigurationViolation(live.Name, [.. live.Sections], reason) : null)
        .OfType<ConfigurationViolation>()
        .Concat(Violations().Where(known.Blocks));

    private IEnumerable<ConfigurationViolation> Tolerated() => Violations().Where(violation => !known.Blocks(violation));

    private bool HasListenerFailed(CoordinationConfigurationProvider provider)
    {
        if (provider.State.ListenerError is not { } thrown)
            return false;

        // The monitor of options that have never been valid throws on every change, whichever key changed.
        string?[] expected = [.. Tolerated().Select(static violation => violation.Error?.Message)];
        return new AggregateException(thrown).Flatten().InnerExceptions
            .Any(error => !known.IsExpected(error) && !expected.Contains(error.Message, StringComparer.Ordinal));
    }
}
