using System.Net;
using Coordination.Server.Network;
using Coordination.Server.Operations;

namespace Coordination.Server.Admin;

/// <summary>The expiry of the clients' certificates. These metrics name no client, because every application can read them.</summary>
internal static class ClientCertificateMetrics
{
    public const string Expiring = "client_certificates_expiring";

    public static void Add(MetricList metrics, CommandContext server)
    {
        if (server.ClientCertificates is not { } usage)
            return;

        DateTimeOffset now = server.Time.GetUtcNow();
        ClientCertificate[] all = [.. usage.ReadOpen(), .. Rejected(server).Select(static entry => entry.Certificate)];
        metrics.Gauge(Expiring, all.Where(one => one.Lifetime.IsNearExpiry(now)).DistinctBy(static one => (one.Key, one.Lifetime)).Count());
        if (all.Length > 0)
            metrics.Gauge("client_certificate_expiry_seconds", (long)(all.Min(static one => one.Lifetime.NotAfter) - now).TotalSeconds);
    }

    /// <summary>The expired certificates that clients keep presenting. A revoked one is meant to be rejected, so it is left out.</summary>
    public static IEnumerable<(ClientCertificate Certificate, IPAddress Address)> Rejected(CommandContext server) =>
        (server.ClientCertificates?.ReadRejected() ?? []).Where(entry => server.State.Tree.Find(RevocationList.PathOf(entry.Certificate.Key)) is null);
}
