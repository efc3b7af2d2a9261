using System.Net;
using Coordination.Protocol;

namespace Coordination.Server.Configuration;

/// <summary>Warns when a reconfiguration changes a client address of this member, because client ports open and close only at startup.</summary>
internal sealed class ClientPortChanges(CoordinationServerOptions options, Action<string> warn)
{
    private readonly QuorumMember _atStart = options.Ensemble.Own!;
    private QuorumMember? _reported;

    public void Check(QuorumConfiguration committed)
    {
        if (committed.Find(_atStart.Id) is not { } own || own.Equals(_reported))
            return;

        _reported = own;
        int? plainPort = options.ListensOnClientPort ? options.Port : null;
        if (NeedsRestart(_atStart.ClientAddress, own.ClientAddress, plainPort, options.ListenAddress))
            Warn("client address", own.ClientAddress);

        // A TLS port that is no longer listed stays open, as secureClientPort.
        if (own.SecureClientAddress is not { } secure)
            return;
        if (NeedsRestart(_atStart.SecureClientAddress, secure, options.Tls.Port, options.Tls.ListenAddress ?? options.ListenAddress))
            Warn("TLS address", secure);
    }

    /// <summary>Whether the listed address has changed. Listing a port that the server's settings have already opened is no change.</summary>
    private static bool NeedsRestart(HostPort? before, HostPort? listed, int? port, IPAddress bound) =>
        listed != before && (before is not null || !IsOpen(listed, port, bound));

    private static bool IsOpen(HostPort? listed, int? port, IPAddress bound)
    {
        if (listed is not { } address || address.Port != port)
            return false;

        // A port without a host keeps the configured interface.
        return address.IsWildcard || (IPAddress.TryParse(address.Host, out IPAddress? host) && host.Equals(bound));
    }

    private void Warn(string what, HostPort? address) => warn(
        $"A reconfiguration changed this server's {what} to {address?.ToString() ?? "none"}, but the server still listens on its previous "
        + "ports. Restart this server to apply the change");
}
