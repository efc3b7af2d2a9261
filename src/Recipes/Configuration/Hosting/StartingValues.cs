namespace Coordination.Recipes;

/// <summary>Decides whether a host can be built with the values that it has loaded.</summary>
internal static class StartingValues
{
    /// <summary>Gives up one optional source after another, the likeliest cause first, until all live options have a valid object.</summary>
    /// <returns>Why the host cannot start, or null.</returns>
    public static Exception? RequireLiveOptions(OptionsGuards guards, LiveOptions[] live)
    {
        while (live.Select(static options => options.Refresh()).FirstOrDefault(static error => error is not null) is { } error)
        {
            var verdict = new ConfigurationVerdict(guards);
            CoordinationConfigurationProvider? cause = guards.Providers()
                .Where(static provider => provider is { Registration.UsesHostClient: true, State.Origin: ConfigurationOrigin.Server, FileValues: null, Source.Optional: true })
                .MaxBy(provider => (WorksWithout(provider, live), verdict.RejectionOf(provider) is not null));
            if (cause is null)
                return error;
            cause.RejectFirstLoad(error, verdict.RejectionOf(cause)?.Reason ?? ConfigurationRejection.SeeLog);
        }

        return null;
    }

    private static bool WorksWithout(CoordinationConfigurationProvider provider, LiveOptions[] live) =>
        live.All(options => options.Guard.WorksWith(new() { [provider] = ConfigurationValues.Empty }));
}
