using Coordination.Cli.Servers;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Ensembles;

/// <summary>The check of <c>doctor</c> for settings that risk data loss or allow unauthenticated access.</summary>
internal static class SettingChecks
{
    private static readonly Rule[] Rules =
    [
        new("forceSync", false, "With forceSync=no, a power failure loses acknowledged writes.", "Remove forceSync=no."),
        new("skipACL", true, "With skipACL=yes, every client has full access.", "Remove skipACL=yes."),
        new("db.autocreate", true, "With db.autocreate=yes, a majority that has lost its disks begins an empty ensemble.",
            "Set db.autocreate=no once the ensemble has started for the first time."),
        new("digest.enabled", false, "With digest.enabled=no, members do not notice that their trees differ.", "Remove digest.enabled=no."),
        new("autopurge", false, "With autopurge.purgeInterval=0, snapshots and logs fill the disk.",
            "Remove autopurge.purgeInterval=0, unless another job deletes old files."),
        new("sessionSecret", false, "Without a session secret, a client can guess another session's password and release its locks.",
            "Once no member is an Apache server, set coordination.ensembleSecretFile on all of them.", NeedsNetwork: true),
        new("memberAuthentication", false, "Members do not authenticate each other, so any host that reaches their ports can copy all data.",
            "Set sslQuorum=true without portUnification, or quorum.auth.serverRequireSasl=true.", NeedsNetwork: true),
    ];

    public static IEnumerable<Finding> Run(EnsembleStatus status) =>
        from rule in Rules
        let servers = status.Servers
            .Where(server => ServerReport.Setting(server, rule.Name) == rule.UnsafeValue && !(rule.NeedsNetwork && IsLocal(server)))
            .Select(static server => server.Address).ToArray()
        where servers.Length > 0
        select new Finding(Severity.Warning, "settings", $"Unsafe setting on {string.Join(", ", servers)}. {rule.Risk}", rule.Advice);

    private static bool IsLocal(EnsembleServer server) =>
        HostPort.TryParse(server.Address, out HostPort address) && EnsemblePlan.IsLoopback(address.Host);

    private sealed record Rule(string Name, bool UnsafeValue, string Risk, string Advice, bool NeedsNetwork = false);
}
