using Coordination.Server.Network;
using Fields = System.Collections.Generic.IEnumerable<(string Name, object? Value)>;

namespace Coordination.Server.Admin;

/// <summary>The commands with which an administrator replaces a certificate authority.</summary>
internal static class TrustCommands
{
    /// <summary>Reports the certificates that each port has loaded, and the authorities of its open connections.</summary>
    public static Fields Report(CommandCall call) =>
    [
        ("server_id", call.Server.Ensemble?.Options.Sid),
        ("members", call.Server.Ensemble?.Membership.Committed.Members.Select(static member => member.Id).ToArray() ?? []),
        ("mode", call.Server.Mode),
        ("serving", call.Server is { IsServing: true, Ensemble: null or { Status.IsEstablished: true } }),
        ("ports", from port in call.Server.Certificates where port.Certificates is not null select Port(port.Port, port.Certificates!)),
    ];

    public static Fields CloseUntrusted(CommandCall call) =>
        [("closed", call.Server.Certificates.Sum(static port => port.Certificates?.CloseUntrusted() ?? 0))];

    private static Fields Port(string name, TlsCertificates certificates) =>
    [
        ("name", name),
        ("certificate", certificates.Current.Certificate.ExportCertificatePem()),
        ("trusted", certificates.Current.Roots.ExportCertificatePems()),
        ("super_user_trusted", certificates.Current.SuperUserRoots?.ExportCertificatePems()),
        ("connections",
            from alike in TlsConnection.On(certificates).CountBy(static one => (one.Subject, one.Address, one.Authority, one.OwnAuthority, one.IsUntrusted))
            select AdminCommands.Nested(
                ("subject", alike.Key.Subject), ("address", alike.Key.Address), ("authority", alike.Key.Authority),
                ("own_authority", alike.Key.OwnAuthority), ("untrusted", alike.Key.IsUntrusted), ("count", alike.Value))),
    ];
}
