using System.Net;

namespace Coordination.Server.Configuration;

/// <summary>
/// Refuses a member that keeps clients out, but has unprotected ports for other members. A server that connects there receives all data,
/// whatever the ACLs.
/// </summary>
internal static class OpenMemberPorts
{
    /// <summary>Returns the refusal, or null. It is null until the member list has been read.</summary>
    public static string? Violation(CoordinationServerOptions options)
    {
        // The first round of a rolling change to TLS or SASL counts, because members must run it before they can require either.
        bool isDecided = options.QuorumTls.IsOn || options.QuorumSasl.Enabled || options.QuorumTls.Switch.Chosen is false;
        if (options.Ensemble.Own is not { } own || isDecided || !RestrictsClients(options))
            return null;
        if (!options.Ensemble.ListenOnAllAddresses && IsLoopback(own.Addresses[0].Host))
            return null;

        return "this member requires TLS or authentication from clients, but any host that reaches its ports for members can copy all data. "
            + "If a firewall admits only members to them, set sslQuorum=false (in code, QuorumTls.Enabled = false). Otherwise set "
            + "sslQuorum=true, which takes three rounds in a running ensemble: see docs/server/quorum-security.md";
    }

    private static bool RestrictsClients(CoordinationServerOptions options) =>
        options.Security is { RequireSasl: true } or { EnforceAuthentication: true }
        || !options.ListensOnClientPort
        || (options.Tls is { Port: not null, ListenAddress: { } secure } && !IPAddress.IsLoopback(secure) && HasLocalPlainPort(options));

    /// <summary>Until a host name resolves, <see cref="CoordinationServerOptions.ListenAddress"/> is only a default.</summary>
    private static bool HasLocalPlainPort(CoordinationServerOptions options) =>
        IPAddress.IsLoopback(options.ListenAddress) && (options.ListenHost is not { } host || IsLoopback(host));

    private static bool IsLoopback(string host) => ClientSettings.ResolveAll(host) is [_, ..] all && Array.TrueForAll(all, IPAddress.IsLoopback);
}
