namespace Coordination.Server.Configuration;

/// <summary>Finds the settings that let a client get around inherited ACLs or a revocation.</summary>
internal static class IsolationWarnings
{
    public static IEnumerable<string> For(CoordinationServerOptions options)
    {
        if (options.Security.IgnoreRevocations)
            yield return "coordination.ignoreRevocations is on, so revoked certificates can connect. Remove it once you have regained access";
        if (!options.Security.InheritAcls)
            yield break;

        const string Prefix = "coordination.inheritAcls is on, but ";
        if (options.Security.EnsembleSecretFile is null)
            yield return Prefix + "a client can take over another's session and release its locks. Set coordination.ensembleSecretFile";
        if (options.FourLetterWords.Overlaps(["*", "dump", "wchc", "wchp"]))
            yield return Prefix + "dump, wchc and wchp show znode paths to every client. Leave them out of 4lw.commands.whitelist";
    }
}
