namespace Coordination.Recipes;

/// <summary>Chooses between the server's values and the fallback file at startup, when there are no earlier valid options to keep.</summary>
internal static class StartingValues
{
    /// <param name="providers">The providers, which must be paused.</param>
    public static void Choose(IEnumerable<CoordinationConfigurationProvider> providers, ConfigurationVerdict verdict)
    {
        CoordinationConfigurationProvider[] loaded = [.. providers.Where(UsesServer)];
        foreach (CoordinationConfigurationProvider provider in loaded)
            RejectIfHostCannotStart(provider, verdict);

        // The last rejection made the options valid, so the earlier ones may have been unnecessary.
        foreach (CoordinationConfigurationProvider provider in loaded.Where(static provider => !UsesServer(provider)).SkipLast(1).ToArray())
        {
            provider.RestoreFirstLoad();
            RejectIfHostCannotStart(provider, verdict);
        }

        foreach (CoordinationConfigurationProvider provider in loaded.Where(UsesServer))
            RejectIfFileIsBetter(provider, verdict);
        foreach (CoordinationConfigurationProvider provider in loaded.Where(static provider => !UsesServer(provider)))
            provider.AnnounceStartWithout(provider.State.Failure!);
    }

    private static bool UsesServer(CoordinationConfigurationProvider provider) => provider.State.Origin == ConfigurationOrigin.Server;

    private static void RejectIfHostCannotStart(CoordinationConfigurationProvider provider, ConfigurationVerdict verdict)
    {
        if (verdict.StartupError() is not { } invalid)
            return;

        ConfigurationValues? file = provider.ReadFallback();
        if (file is not null || provider.Source.Optional)
            provider.RejectFirstLoad(file, invalid.Error, invalid.Rejection);
    }

    /// <summary>The file is better if it avoids a violation, and breaks no options that work with the server's values.</summary>
    private static void RejectIfFileIsBetter(CoordinationConfigurationProvider provider, ConfigurationVerdict verdict)
    {
        ConfigurationViolation[] withServer = verdict.Violations();
        if (withServer.Length == 0)
            return;

        ConfigurationValues? file = provider.ReadFallback();
        if (file is null || provider.Source.ValidationError(file) is not null)
            return;

        Reject(withServer[0]);
        ConfigurationViolation[] withFile = verdict.Violations();
        bool breaksOptions = verdict.StartupError() is not null || Except(withFile, withServer).Any(static added => added.Error is not null);
        ConfigurationViolation? avoided = Except(withServer, withFile).FirstOrDefault();
        if (breaksOptions || avoided is null)
            provider.RestoreFirstLoad();
        else if (avoided != withServer[0])
            Reject(avoided);

        void Reject(ConfigurationViolation violation) => provider.RejectFirstLoad(file, new InvalidDataException(violation.Reason), violation.Reason);
    }

    private static IEnumerable<ConfigurationViolation> Except(ConfigurationViolation[] first, ConfigurationViolation[] second) =>
        first.ExceptBy(second.Select(static violation => violation.Identity), static violation => violation.Identity, StringComparer.Ordinal);
}
