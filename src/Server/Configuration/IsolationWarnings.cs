using System.Net;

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
        else if (HasPlainPortByDefault(options))
        {
            yield return Invariant($"a TLS port is set, but port 2181 on {options.ListenAddress} also accepts clients without TLS or a certificate, because ")
                + "code and options binding leave it open by default. To close it, set PlainPort to false. If you need it, set PlainPort to true";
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

    /// <summary>On loopback, the default port is worth a warning only if the same keys in a <c>zoo.cfg</c> would close it.</summary>
    private static bool HasPlainPortByDefault(CoordinationServerOptions options)
    {
        bool isOpen = options is { PlainPort: true, IsPlainPortDeliberate: false, Tls: { Port: not null, OnClientPort: false } };
        return isOpen && (options.SectionHasTlsPort || !IPAddress.IsLoopback(options.ListenAddress));
    }
}
