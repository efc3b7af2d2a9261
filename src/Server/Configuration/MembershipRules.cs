using System.Net;
using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Configuration;

/// <summary>
/// Validates a member list from any source. As in Apache ZooKeeper, a list forms an ensemble if it has more than one voter or
/// <c>standaloneEnabled</c> is off.
/// </summary>
/// <param name="options">The other ensemble settings.</param>
/// <param name="source">The location of the list, for messages.</param>
internal sealed class MembershipRules(EnsembleOptions options, string source, Action<string> warn)
{
    /// <summary>Runs a parser of member lists and adds the location to its error.</summary>
    /// <exception cref="ServerConfigurationException">The list is invalid.</exception>
    public static QuorumConfiguration Parse(string path, Func<QuorumConfiguration> parse)
    {
        try
        {
            QuorumConfiguration members = parse();
            _ = Quorum.Of(members);
            return members;
        }
        catch (QuorumConfigurationException e)
        {
            throw new ServerConfigurationException(e.Line > 0 ? Invariant($"{path}:{e.Line}: {e.Message}") : $"{path}: {e.Message}");
        }
    }

    /// <summary>Returns true if the list forms an ensemble, and false if the server runs standalone.</summary>
    /// <exception cref="ServerConfigurationException">The list is valid for neither mode.</exception>
    public bool IsEnsemble(QuorumConfiguration members)
    {
        int voters = members.Members.Count(static member => member.IsParticipant);
        bool hasObservers = voters < members.Members.Count;
        if (voters == 0 && !options.StandaloneEnabled)
            throw Invalid("standaloneEnabled=no requires a member list with at least one participant");
        if (hasObservers && voters <= (options.StandaloneEnabled ? 1 : 0))
            throw Invalid("the member list has observers but too few participants to form an ensemble");
        if (voters == 0 || (voters == 1 && options.StandaloneEnabled))
        {
            if (voters == 1)
                warn(
                    $"{source}: the member list has only one voter, so the server runs standalone and uses only the client address "
                    + "from the list (see standaloneEnabled)");
            return false;
        }

        if (members.Members.FirstOrDefault(static member => member.Addresses.Count > 1) is { } several)
            warn(Invariant($"{source}: server.{several.Id} has more than one address. A Coordination member listens only on its first address"));

        // The message for one voter depends on the stored data, so OneVoter reports it after recovery.
        if (voters == 2)
            warn($"{source}: an ensemble of 2 voters cannot tolerate a server failure. Use at least 3");
        else if (voters % 2 == 0)
            warn(Invariant($"{source}: {voters} voters tolerate no more failures than {voters - 1}. Use an odd number"));
        return true;
    }

    /// <exception cref="ServerConfigurationException"><c>initLimit</c> or <c>syncLimit</c> is not set.</exception>
    public void RequireLimits()
    {
        string? missing = (options.InitLimit, options.SyncLimit) switch
        {
            (0, 0) => "initLimit and syncLimit",
            (0, _) => "initLimit",
            (_, 0) => "syncLimit",
            _ => null,
        };
        if (missing is not null)
            throw Invalid($"an ensemble member requires {missing}, in ticks");
    }

    public void SetMembership(QuorumConfiguration members, QuorumMember own)
    {
        if (options.PeerType is { } type && type != own.Role)
            warn($"{source}: peerType is {type}, but the member list says {own.Role}. The member list takes precedence");
        options.MyId = own.Id;
        options.Own = own;
        options.Members = members;
    }

    /// <summary>
    /// Warns about wildcard addresses in the member list. Apache accepts them, but a reconfiguration sends the list to the other members,
    /// which cannot connect to a wildcard.
    /// </summary>
    public void WarnOfWildcards(QuorumConfiguration members)
    {
        foreach (QuorumMember member in members.Members.Where(static member => member.Addresses.Any(static address => address.Quorum.IsWildcard)))
        {
            warn(
                Invariant($"{source}: server.{member.Id} has the address {member.Addresses[0].Host}. With reconfigEnabled, other members receive ")
                + "this list and cannot reach that address. Specify the real address, and set quorumListenOnAllIPs=true to listen on all "
                + "interfaces");
        }
    }

    /// <summary>Resolves the host of this server's client address. On a member, returns null if the name does not resolve yet.</summary>
    /// <exception cref="ServerConfigurationException">The server is standalone and the name does not resolve.</exception>
    public IPAddress? ResolveClientHost(string host, bool isMember) => ClientSettings.Resolve(host)
        ?? (isMember ? null : throw Invalid($"cannot resolve {host}, this server's client address in the member list"));

    /// <summary>
    /// Adopts the TLS address in this server's entry. A reconfiguration can set it without knowing this server's settings, so a conflict
    /// with them is only a warning, as long as the server is left with a listed port.
    /// </summary>
    public void TakeSecureAddress(QuorumMember own, ServerTlsOptions tls, bool isMember)
    {
        if (own.SecureClientAddress is not { } address)
            return;

        string listed = $"{source}: the member list gives this server the TLS address {address}";
        if (own.ClientAddress is not null && tls is { Certificate: null, KeyStore.Location: null })
        {
            warn($"{listed}, but the port stays closed, because the server has no certificate. Set ssl.keyStore.location");
            return;
        }

        if (tls.Port is { } port && port != address.Port)
            warn(Invariant($"{listed}, but secureClientPort is {port}. The member list takes precedence"));
        tls.Port = address.Port;
        tls.ListenHost = address.IsWildcard ? null : ClientSettings.HostName(address.Host);
        tls.ListenAddress = address.IsWildcard ? tls.ListenAddress ?? WildcardAddress.Address : ResolveClientHost(address.Host, isMember);
    }

    public ServerConfigurationException Invalid(string what) => new($"{source}: {what}");
}
