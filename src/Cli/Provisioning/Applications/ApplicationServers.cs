using System.CommandLine;
using System.Globalization;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Applications;

/// <summary>How an application reaches the members, and whether the user chose the addresses.</summary>
internal sealed record AddressChoice(ConnectionContext Servers, bool IsUsers = false, string? Warning = null);

/// <summary>Chooses the addresses for an application's settings. The administrator's own address may be a port-forward to one member.</summary>
internal sealed class ApplicationServers
{
    private const string Name = "--app-servers";
    private const string Automatic = "auto";
    private const string Headless = "-headless";

    public Option<string> Option { get; } = new(Name)
    {
        Description = $"The addresses at which the application reaches the members. They stay until you pass '{Automatic}'.",
        HelpName = "hosts",
    };

    /// <param name="own">The administrator's addresses.</param>
    public AddressChoice Choose(Invocation call, ConnectionContext own, StoredAddresses stored, EnsembleStatus status)
    {
        AddressChoice choice = call.Get(Option)?.Trim() switch
        {
            null => Update(own, stored.Addresses, stored.Recorded, status),
            var given when given.Equals(Automatic, StringComparison.OrdinalIgnoreCase) => Current(own, earlier: null, status),
            [_, ..] given when !given.Contains('/') => new(At(own, given), IsUsers: true),
            _ => throw CliException.Usage($"{Name} needs addresses without a chroot, such as zk1:2281,zk2:2281,zk3:2281."),
        };
        if (choice.Warning is { } warning)
            call.Output.Warning(warning);
        if (Parse(choice.Servers.Hosts) is [var only] && ServiceOf(only.Host) is { } service)
        {
            call.Output.Warning(
                "The application's settings name one pod. DNS caches its old address after a restart, so the application would lose its locks. "
                + $"If the servers' certificate names the Service, pass {Name} {only with { Host = service }}.");
        }

        return choice;
    }

    /// <summary>Returns the members' current addresses, unless the user chose the earlier ones.</summary>
    /// <param name="earlier">The addresses in the application's folder.</param>
    public static AddressChoice Update(ConnectionContext own, string? earlier, AddressRecord record, EnsembleStatus status)
    {
        AddressChoice current = Current(own, earlier, status);
        if (earlier is null || !WasChosenByUser(earlier))
            return current;

        string? warning = earlier == current.Servers.Hosts
            ? current.Warning
            : $"The application's settings keep the addresses that you chose, {earlier}. To use {current.Servers.Hosts}, pass {Name} {Automatic}.";
        return new(At(own, earlier), IsUsers: true, warning);

        bool WasChosenByUser(string addresses) => record.Origin switch
        {
            AddressOrigin.User => true,

            // An interrupted run, or another release of the tool, may have written these without a record.
            _ when addresses == current.Servers.Hosts => false,

            // Releases without the record wrote the administrator's addresses, or in a cluster those of the pods.
            AddressOrigin.Unrecorded => addresses != own.Hosts && InCluster(own, status) is not null && !NamesOnlyPods(addresses),
            _ => addresses != record.Generated,
        };
    }

    /// <summary>Returns the addresses inside the cluster if the administrator reaches the chart's pods through forwarded ports, and otherwise null.</summary>
    public static ConnectionContext? InCluster(ConnectionContext own, EnsembleStatus status)
    {
        string[] hosts = [.. status.Configuration?.Members.Select(static member => member.Addresses[0].Host) ?? []];
        string? port = status.Servers.Select(static server => server.Diagnostics.GetValueOrDefault("secure_client_port")).OfType<string>().FirstOrDefault();
        bool arePods = hosts is [_, ..] && Array.TrueForAll(hosts, static host => ServiceOf(host) is not null);
        if (!arePods || !IsLoopback(own.Hosts) || own.Tls != true || port is null)
            return null;

        // Only the Service keeps its address while the only voter restarts. The administrator's connection proves that the certificate names it.
        string service = ServiceOf(hosts[0])!;
        bool usesService = EnsembleChecks.HasOneVoter(status.Configuration!) && SameHost(service, own.TlsServerName);
        return At(own, string.Join(',', (usesService ? [service] : hosts).Select(host => $"{host}:{port}")));
    }

    /// <summary>A member that lists no port gets that of its host in <paramref name="own"/>, or else the first. Returns null if two get one address.</summary>
    public static string? AddressesOf(IEnumerable<QuorumMember> members, ConnectionContext own)
    {
        HostPort[] known = Parse(own.Hosts);
        HostPort[] addresses =
        [
            .. from member in members
               let host = member.Addresses[0].Host
               let listed = own.Tls == true ? member.SecureClientAddress : member.ClientAddress
               select new HostPort(host, listed?.Port ?? known.FirstOrDefault(address => SameHost(address.Host, host), known[0]).Port),
        ];
        return addresses.Distinct().Count() == addresses.Length ? string.Join(',', addresses) : null;
    }

    private static AddressChoice Current(ConnectionContext own, string? earlier, EnsembleStatus status)
    {
        if (InCluster(own, status) is { } inCluster)
            return new(inCluster);

        // An application on this machine uses the ports that containers publish on loopback. The certificate or its folder then names loopback.
        ConnectionContext? direct = BehindTunnel(own, status);
        bool mayBeLocal = own.TlsServerName is null || (earlier is not null && IsLoopback(earlier));
        if (ServerFeature.LeftOut(status) is [] && (direct is null || mayBeLocal))
            return new(own);

        QuorumConfiguration list = status.Configuration!;
        bool hasOwnPorts = earlier == own.Hosts || earlier == AddressesOf(list.Members, own);
        return FromMemberList(list, direct ?? own, hasOwnPorts ? null : earlier) is { } members
            ? new(At(own, members), Warning: $"The application's settings name {members}. If it needs other addresses, pass {Name}.")
            : new(own, Warning: $"The application's settings name only {own.Hosts}. To name every member, pass {Name}.");
    }

    /// <summary>Returns the own addresses of the members that answered, if the administrator's are loopback and theirs are not.</summary>
    private static ConnectionContext? BehindTunnel(ConnectionContext own, EnsembleStatus status)
    {
        string key = own.Tls == true ? "secure_client_port" : "client_port";
        string addresses = string.Join(
            ',',
            from server in status.Servers
            from member in status.Configuration?.Members ?? []
            where member.Id == server.Id && server.Diagnostics.ContainsKey(key)
            select new HostPort(member.Addresses[0].Host, int.Parse(server.Diagnostics[key], CultureInfo.InvariantCulture)));
        return addresses.Length > 0 && IsLoopback(own.Hosts) && !IsLoopback(addresses) ? At(own, addresses) : null;
    }

    /// <summary>The earlier addresses supply the ports. They stay if they share no host with the list, which may name a private network.</summary>
    private static string? FromMemberList(QuorumConfiguration list, ConnectionContext own, string? earlier)
    {
        if (earlier is null)
            return AddressesOf(list.Members, own);

        bool sharesHost = Parse(earlier).Any(address => list.Members.Any(member => SameHost(member.Addresses[0].Host, address.Host)));
        return sharesHost ? AddressesOf(list.Members, At(own, earlier)) ?? earlier : earlier;
    }

    /// <summary>Returns the name of the chart's Service for that of a pod, and null for any other host.</summary>
    private static string? ServiceOf(string host) =>
        host.Split('.') is [_, var service, _, "svc", ..] labels && service.EndsWith(Headless, StringComparison.Ordinal)
            ? $"{service[..^Headless.Length]}.{string.Join('.', labels[2..])}"
            : null;

    private static bool NamesOnlyPods(string addresses) => Array.TrueForAll(Parse(addresses), static address => ServiceOf(address.Host) is not null);

    private static ConnectionContext At(ConnectionContext own, string addresses) => own with { Server = addresses, TlsServerName = null };

    public static bool IsLoopback(string addresses) =>
        addresses.Split(',').All(static host => Uri.TryCreate($"http://{host.Trim()}", UriKind.Absolute, out Uri? uri) && uri.IsLoopback);

    private static bool SameHost(string left, string? right) => left.Equals(right, StringComparison.OrdinalIgnoreCase);

    private static HostPort[] Parse(string addresses) =>
        [.. addresses.Split(',', StringSplitOptions.TrimEntries).Select(static text => HostPort.TryParse(text, out HostPort parsed) ? parsed : new(text, 2181))];
}
