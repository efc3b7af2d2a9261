namespace Coordination.Server.Configuration;

/// <summary>Finds the settings that let a client get around TLS, inherited ACLs or a revocation.</summary>
internal static class IsolationWarnings
{
    public static IEnumerable<string> For(CoordinationServerOptions options)
    {
        if (options.HasUnrequestedPlainPort)
        {
            yield return "the settings have a TLS port and no clientPort, but port 2181 still accepts clients without TLS on loopback. To close it, "
                + "also call AddCoordinationServer(options => options.PlainPort = false). To open it on clientPortAddress, set clientPort";
        }
        else if (HasDefaultPlainPortFromCode(options))
        {
            yield return "the settings have a TLS port and no clientPort, but port 2181 accepts clients without TLS, because code or options "
                + "binding sets Port or PlainPort. To close it, set PlainPort to false. If you need it, set clientPort";
        }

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

    /// <summary>The configuration binder writes every default back, which looks like a request for the port.</summary>
    private static bool HasDefaultPlainPortFromCode(CoordinationServerOptions options)
    {
        bool isInSettings = options.SectionHasClientPort || options.Ensemble.Servers.Values.Any(static member => member?.ClientAddress is not null);
        bool isOpen = options is { PlainPort: true, Port: 2181, Tls: { Port: not null, OnClientPort: false } };
        return options.SectionHasTlsPort && isOpen && !isInSettings;
    }
}
