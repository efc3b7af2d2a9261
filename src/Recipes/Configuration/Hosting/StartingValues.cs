using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Decides whether a host can be built with the values that it has loaded.</summary>
internal static class StartingValues
{
    /// <summary>Throws if a required root is missing, although another root of the same client shows that this is no first deployment.</summary>
    public static void RequireRoots(CoordinationConfigurationProvider[] providers)
    {
        foreach (CoordinationConfigurationProvider provider in providers.Where(static provider =>
            provider is { Hosted.Policy.Root: RootRule.RequiredBesideOthers, Source.Optional: false, FirstLoad: FirstLoad.MissingRoot }))
        {
            if (providers.Any(other => other is { FirstLoad: FirstLoad.ExistingRoot } or { HasValuesInFile: true, State.IsRootLost: false }
                && Equals(other.Hosted!.ClientKey, provider.Hosted!.ClientKey)))
            {
                throw provider.CannotStart(new ZnodeNotFoundException(provider.Settings.Root));
            }
        }
    }

    /// <summary>Gives up one optional source after another, the likeliest cause first, until all live options have a valid object.</summary>
    /// <returns>Why the host cannot start, or null.</returns>
    public static Exception? RequireLiveOptions(OptionsGuards guards, LiveOptions[] live)
    {
        while (live.Select(static options => options.Refresh()).FirstOrDefault(static error => error is not null) is { } error)
        {
            var verdict = new ConfigurationVerdict(guards);
            CoordinationConfigurationProvider? cause = guards.Providers().OfType<CoordinationConfigurationProvider>()
                .Where(static provider => provider is { Hosted: not null, State.Origin: ConfigurationOrigin.Server, FileValues: null, Source.Optional: true })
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
