using System.Net;
using System.Runtime.InteropServices;
using Coordination.Protocol;
using Coordination.Server.Network;
using Coordination.Server.Operations;
using Coordination.Server.Runtime.Clients;

namespace Coordination.Server.Admin;

/// <summary>The last part of the reply to <c>diag</c>: the sessions on this server, by identity and certificate.</summary>
internal sealed class ClientReport
{
    private const string RegistryPath = "/apps/:registry";

    /// <summary>Clients accept a reply of 1 MiB, and the report is ASCII.</summary>
    private const int MaxLength = 768 << 10;

    private const int MaxAddresses = 20;

    /// <summary>A client can claim any number of digest identities, of any length.</summary>
    private const int MaxIdentitiesPerSession = 8;

    private const int MaxUserLength = 256;

    /// <summary>The sessions per address. A user has either a certificate or a name.</summary>
    private readonly Dictionary<(ClientCertificate? Certificate, string? Name), Dictionary<IPAddress, int>> _users = [];

    private ClientReport(CommandContext server, ClientTraffic traffic)
    {
        foreach (ConnectedClient client in traffic.Clients.Where(static client => client is { HasSession: true, IsClosing: false }))
            Add(client.Connection, client.Link.Identities);
        foreach ((ClientCertificate certificate, IPAddress address) in ClientCertificateMetrics.Rejected(server))
            Add((certificate, null), address, sessions: 0);
    }

    /// <summary>Returns the lines. The last one has the key <c>clients</c>, so a reader can tell a complete report from part of one.</summary>
    public static IEnumerable<string> Write(CommandContext server, ServerStatus status, ClientTraffic traffic, ClientConnection caller)
    {
        string expiring = Invariant($"clients.expiring\t{status[ClientCertificateMetrics.Expiring] ?? 0}\n");
        if (!server.IsServing)
            return [expiring];
        if (!MayRead(server.State, caller))
            return [expiring, "clients\tdenied\n"];

        return traffic.Share(nameof(ClientReport), () => new ClientReport(server, traffic)).Lines(server.Time.GetUtcNow())
            .Prepend(expiring).Prepend(Invariant($"clients.limit\t{server.Options.MaxConnectionsPerAddress}\n"));
    }

    /// <summary>Admits the superuser, and a certificate that may list all applications.</summary>
    private static bool MayRead(CommittedState state, ClientConnection caller)
    {
        if (caller.Certificate is not { } certificate)
            return false;

        Identities identities = new(state.Access, caller.RemoteAddress.Address, certificate.Subject);
        if (identities.HasScheme(AccessControl.SuperScheme))
            return true;
        return identities.IsAdmitted && state.Tree.Find(RegistryPath) is { } registry && identities.MayRead(state.GoverningAcl(registry));
    }

    private static string Describe(ClientCertificate certificate, DateTimeOffset now)
    {
        CertificateLifetime lifetime = certificate.Lifetime;
        string state = now > lifetime.NotAfter ? "expired" : lifetime.IsNearExpiry(now) ? "expiring" : "valid";
        return Invariant($"\t{certificate.Key}\t{certificate.Authority}\t{lifetime.NotAfter.ToUnixTimeSeconds()}\t{state}");
    }

    private void Add(ClientConnection connection, Identities identities)
    {
        IPAddress address = connection.RemoteAddress.Address;
        bool isAnonymous = connection.Certificate is null;
        if (!isAnonymous)
            Add((connection.Certificate, null), address);
        for (int i = 0; i < Math.Min(identities.Count, MaxIdentitiesPerSession); i++)
        {
            if (identities[i].Scheme is AccessControl.IpScheme or AccessControl.X509Scheme or AccessControl.SuperScheme)
                continue;

            string user = AccessControl.UserOf(identities[i]);
            Add((null, $"{identities[i].Scheme}:{user.AsSpan(0, Math.Min(user.Length, MaxUserLength))}"), address);
            isAnonymous = false;
        }

        if (isAnonymous)
            Add((null, "anonymous"), address);
    }

    private void Add((ClientCertificate?, string?) user, IPAddress address, int sessions = 1)
    {
        Dictionary<IPAddress, int> addresses = CollectionsMarshal.GetValueRefOrAddDefault(_users, user, out _) ??= [];
        CollectionsMarshal.GetValueRefOrAddDefault(addresses, address, out _) += sessions;
    }

    /// <summary>Formats the lines while the event loop sends them. The certificates that need a renewal first are the last to be omitted.</summary>
    private IEnumerable<string> Lines(DateTimeOffset now)
    {
        (int index, int length) = (0, 0);
        foreach (((ClientCertificate? certificate, string? name), Dictionary<IPAddress, int> sessions) in
            _users.OrderBy(static user => user.Key.Certificate?.Lifetime.WarnsAt ?? DateTimeOffset.MaxValue))
        {
            string identity = Uri.EscapeDataString(name ?? $"{AccessControl.X509Scheme}:{certificate!.Subject}");
            string addresses = string.Join(
                ',', sessions.OrderByDescending(static one => one.Value).Take(MaxAddresses).Select(static one => Invariant($"{one.Key}={one.Value}")));
            string details = certificate is null ? "" : Describe(certificate, now);
            string line = Invariant($"client.{index++}\t{identity}\t{sessions.Values.Sum()}\t{addresses}{details}\n");
            length += line.Length;
            if (length > MaxLength)
                break;
            yield return line;
        }

        yield return length > MaxLength ? "clients\ttruncated\n" : "clients\tcomplete\n";
    }
}
