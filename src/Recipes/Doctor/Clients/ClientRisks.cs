using System.Globalization;
using Coordination.Client;

namespace Coordination.Recipes.Doctor;

/// <summary>Finds the clients that cannot connect, or that could not after a failover.</summary>
internal static class ClientRisks
{
    private const string CertificateCheck = "client-certificate";

    private const string Renew = "Renew it if you have not, and deploy the new file. Restart a client that does not reload its certificate.";

    public static IEnumerable<Finding> Check(EnsembleStatus status) =>
        [.. Certificates(ConnectedClients.Of(status)), .. UnnamedCertificates(status), .. ConnectionLimits(status), .. Skipped(status)];

    /// <summary>Reports each identity once, because every instance of an application can have its own certificate.</summary>
    private static IEnumerable<Finding> Certificates(ConnectedClients clients) =>
        from client in clients.Groups.Concat(clients.Rejected)
        where client.Certificate is { State: not CertificateState.Valid }
        orderby client.Certificate!.Expires
        group client by (client.Identity, IsRejected: client.Sessions == 0) into same
        let all = ClientGroup.Merge([.. same])
        let first = same.First().Certificate!
        let others = same.Skip(1).Any() ? $" This includes {Quantities.Count(same.Count() - 1, "later certificate")}." : ""
        let effect = same.Key.IsRejected
            ? $"Members have rejected it in the last minute, from {all.Origin}."
            : $"It is used by {all.Usage}, which cannot reconnect with it after that time."
        select new Finding(Severity.Warning, CertificateCheck, $"The certificate {first.ShortKey} of {all.Identity} {first.Expiry}. {effect}{others}", Renew)
        {
            Subject = all.Identity,
        };

    /// <summary>A viewer who may not read the report gets the same verdict, without the names.</summary>
    private static IEnumerable<Finding> UnnamedCertificates(EnsembleStatus status)
    {
        if (status.Servers.Any(static server => server.Diagnostics.GetValueOrDefault("clients") == "denied" && Number(server, "expiring") > 0))
        {
            yield return new(
                Severity.Warning, CertificateCheck, "A client uses a certificate that expires soon or has expired.",
                "To see which, run 'coordination doctor' with the administrator's certificate.");
        }
    }

    private static IEnumerable<Finding> Skipped(EnsembleStatus status)
    {
        string[] servers =
        [
            .. from server in status.Servers
               where server is { Problem: null, DiagnosticsProblem: null, CertificateExpiry: not null }
               where !server.Diagnostics.ContainsKey("clients.expiring")
               select server.Address,
        ];
        if (servers.Length > 0)
        {
            yield return new(
                Severity.Note, "skipped", $"The certificates of the clients of {string.Join(", ", servers)} were not checked.",
                "Only Coordination reports them, with mntr or diag in 4lw.commands.whitelist.");
        }
    }

    private static IEnumerable<Finding> ConnectionLimits(EnsembleStatus status) =>
        from server in ConnectedClients.DistinctServers(status)
        from full in AtLimit(server)
        group server.Address by full into members
        select new Finding(
            Severity.Warning, "connection-limit",
            $"{members.Key.Identity} at {members.Key.Address} has reached maxClientCnxns on {string.Join(", ", members)}, so its new connections are rejected.",
            "Check the application for clients that it does not dispose, or raise maxClientCnxns.")
        {
            Subject = members.Key.Identity,
        };

    private static IEnumerable<(string Identity, string Address)> AtLimit(EnsembleServer server) =>
        from client in ClientGroup.ReportedBy(server).OfType<ClientGroup>()
        where client.Certificate is not null
        from host in client.Hosts
        group host.Sessions by (client.Identity, host.Address) into sessions
        let limit = Number(server, "limit")
        where limit > 0 && sessions.Sum() >= limit
        select sessions.Key;

    private static long Number(EnsembleServer server, string name) =>
        long.TryParse(server.Diagnostics.GetValueOrDefault($"clients.{name}"), CultureInfo.InvariantCulture, out long value) ? value : 0;
}
