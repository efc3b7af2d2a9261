namespace Coordination.Recipes;

/// <summary>Chooses between the server's values and the fallback file while the host is built and started.</summary>
internal static class StartingValues
{
    /// <summary>Gives up one source after another, the likeliest cause first, until all live options have a valid object.</summary>
    /// <returns>Why the host cannot start, or null.</returns>
    public static Exception? RequireLiveOptions(OptionsGuards guards, LiveOptions[] live)
    {
        while (live.Select(static options => options.Refresh()).FirstOrDefault(static error => error is not null) is { } error)
        {
            var verdict = new ConfigurationVerdict(guards);
            CoordinationConfigurationProvider? cause = guards.Providers()
                .Where(static provider => UsesServer(provider) && (provider.FileValues is not null || provider.Source.Optional))
                .MaxBy(provider => (WorksWithFile(guards, provider), verdict.RejectionOf(provider) is not null));
            if (cause is null)
                return error;
            cause.RejectFirstLoad(cause.Values, error, verdict.RejectionOf(cause)?.Reason ?? ConfigurationRejection.SeeLog);
        }

        return null;
    }

    /// <summary>Uses the file of a source whose values were rejected, unless it breaks options that the host needs in order to start.</summary>
    public static void PreferValidFiles(OptionsGuards guards)
    {
        foreach (CoordinationConfigurationProvider provider in guards.Providers().Where(UsesServer))
        {
            if (provider.FileValues is not { } file || new ConfigurationVerdict(guards).RejectionOf(provider) is not { Attempt.MayBeTransient: false } rejection)
                continue;

            ConfigurationValues rejected = rejection.Attempt.Values.Of(provider);
            if (!rejection.Attempt.Reads.Agree(rejected, file) && provider.Source.ValidationError(file) is null && WorksWithFile(guards, provider))
                provider.RejectFirstLoad(rejected, new InvalidDataException(rejection.Reason), rejection.Reason);
        }
    }

    private static bool UsesServer(CoordinationConfigurationProvider provider) =>
        provider is { Registration.UsesHostClient: true, State.Origin: ConfigurationOrigin.Server };

    private static bool WorksWithFile(OptionsGuards guards, CoordinationConfigurationProvider provider) => guards.All
        .Where(static guard => guard.IsLive || guard.ValidatesOnStart)
        .All(guard => guard.WorksWith(new() { [provider] = provider.FileValues ?? ConfigurationValues.Empty }));
}
