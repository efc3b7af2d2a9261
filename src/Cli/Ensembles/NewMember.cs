using System.Net;
using Coordination.Cli.Certificates;
using Coordination.Cli.Servers;
using Coordination.Protocol;

namespace Coordination.Cli.Ensembles;

/// <summary>
/// The files of a member that will join an ensemble from <c>init</c>. Its settings come from a current member, the model, because members
/// must agree on settings that the administrator may have changed, or that an earlier <c>init</c> did not write.
/// </summary>
internal sealed class NewMember
{
    private const string Secret = "secret";

    private readonly QuorumConfiguration _current;
    private readonly MemberFolder _model;
    private readonly string _modelHost;

    /// <summary>Plans the member, and throws if it would clash with a current one.</summary>
    public NewMember(EnsembleFolder folder, QuorumConfiguration current, QuorumMember joining, int? adminPort)
    {
        _current = current;
        (_model, _modelHost) = FindModel(folder, current);
        Host = joining.Addresses is [var only] && EnsemblePlan.ParseHostList(only.Host) is [var host]
            ? host
            : throw CliException.Usage("Give the member one address, as in 4=zk4.example:2888:3888.");
        Name = MemberFolder.NameOf(joining.Id);

        bool sharesHost = current.Members.Any(member => SameHost(member.Addresses[0].Host, Host));
        RunsInPlace = _model.RunsInPlace && (EnsemblePlan.IsLoopback(Host) || SameHost(_modelHost, Host));
        if (EnsemblePlan.IsLoopback(Host) != EnsemblePlan.IsLoopback(_modelHost))
            throw CliException.Usage($"Members on {_modelHost} and {Host} cannot reach each other, because only one of these is a loopback address.");
        if (sharesHost && !RunsInPlace)
            throw new CliException(ExitCodes.Conflict, $"{Host} already runs a member, whose files the new ones would replace. Choose another host.");

        // A folder that is not a member's may belong to a server that joins soon, so the default ports avoid it too.
        MemberFolder[] all = [.. folder.MemberNames.Select(name => MemberFolder.Find(folder.Location, name)).OfType<MemberFolder>()];
        int Default(Func<MemberFolder, int?> port) => (sharesHost ? all.Max(port) + 1 : port(_model))!.Value;
        int tlsPort = joining.SecureClientAddress?.Port ?? Default(static other => other.TlsPort);
        Ports = new(tlsPort, joining.Addresses[0].QuorumPort, joining.Addresses[0].ElectionPort, adminPort ?? Default(static other => other.AdminPort));
        RequireFreePorts(folder);

        // Apache's clients before 3.10 cannot read a list with a TLS port, so the line has one only if the others do.
        bool listsTlsPort = current.Members.All(static member => member.SecureClientAddress is not null);
        Line = new(joining.Id, joining.Role, joining.Addresses, joining.ClientAddress)
        {
            SecureClientAddress = listsTlsPort ? joining.SecureClientAddress ?? new("0.0.0.0", tlsPort) : null,
        };
        (ConfigDirectory, DataDirectory) = ChooseDirectories(Path.Combine(folder.Location, Name));
    }

    public string Name { get; }

    public string Host { get; }

    public PlannedPorts Ports { get; }

    /// <summary>The member's entry in the member list.</summary>
    public QuorumMember Line { get; }

    /// <summary>Whether the member runs on this machine, from its folder.</summary>
    public bool RunsInPlace { get; }

    public string ConfigDirectory { get; }

    public string DataDirectory { get; }

    /// <summary>The files that the settings name, and that were added to the model after <c>init</c>. They may hold its keys, so none is copied.</summary>
    public IEnumerable<string> MissingFiles => _model.NamedFiles()
        .Where(static file => file.Split('/')[0] is not ("member.pem" or TrustFile.Members or TrustFile.Clients or Secret or "data"))
        .Distinct(StringComparer.Ordinal);

    /// <summary>The settings that name the model's machine in another way than the member list does, so that their new value is unknown.</summary>
    public IEnumerable<string> ForeignAddresses =>
        from key in _model.Keys
        where !RunsInPlace && IsListeningHost(key)
        let host = _model.Setting(key)!.Trim('[', ']')
        where host.Length > 0 && !SameHost(host, _modelHost)
        where !EnsemblePlan.IsLoopback(host) && !new HostPort(host, 0).IsWildcard
        select $"{key}={host}";

    /// <summary>Returns the files by their paths in the ensemble's folder. Without <c>data/initialize</c>, the member votes only once it has the data.</summary>
    public Dictionary<string, string> Compose(CertificateAuthority authority) => new(StringComparer.Ordinal)
    {
        [$"{Name}/.gitignore"] = EnsembleFiles.MemberIgnoreRules,
        [$"{Name}/zoo.cfg"] = Configuration(),
        [$"{Name}/member.pem"] = authority.Issue($"CN={Name}", EnsemblePlan.NamesOf(Host)),
        [$"{Name}/{TrustFile.Members}"] = RootsIn(TrustFile.Members),
        [$"{Name}/{TrustFile.Clients}"] = RootsIn(TrustFile.Clients),
        [$"{Name}/{Secret}"] = CertificateFile.ReadText(_model.PathOf(Secret)),
        [$"{Name}/data/myid"] = Invariant($"{Line.Id}\n"),
    };

    /// <summary>Only a current member will do, because a replacement of the authorities does not update the other folders.</summary>
    private static (MemberFolder Model, string Host) FindModel(EnsembleFolder folder, QuorumConfiguration current)
    {
        foreach (QuorumMember member in current.Members)
        {
            if (MemberFolder.Find(folder.Location, MemberFolder.NameOf(member.Id)) is { ConfigDirectory: not null, TlsPort: not null, AdminPort: not null } model)
                return (model, member.Addresses[0].Host);
        }

        throw CliException.Usage(
            $"No current member has a zoo.cfg from 'coordination init' in {folder.Location}. Pass that folder as --directory, or copy a "
            + $"member's zoo.cfg, {Secret} and trust stores from its host into member-N, where N is its id.");
    }

    private static bool IsListeningHost(string key) => key.EndsWith("Address", StringComparison.Ordinal) || key.EndsWith("Host", StringComparison.Ordinal);

    private static bool SameHost(string left, string right)
    {
        static string Normal(string host) => host == "localhost" ? "127.0.0.1" : host.Trim('[', ']').TrimEnd('.');
        return Normal(left).Equals(Normal(right), StringComparison.OrdinalIgnoreCase);
    }

    private void RequireFreePorts(EnsembleFolder folder)
    {
        int[] own = [Ports.Client, Ports.Quorum, Ports.Election, Ports.Admin];
        if (own.Distinct().Count() < own.Length || !Array.TrueForAll(own, static port => port is > 0 and <= IPEndPoint.MaxPort))
            throw CliException.Usage($"The TLS, quorum, election and AdminServer ports must differ, and be from 1 to 65535. They are {string.Join(", ", own)}.");

        foreach (QuorumMember member in _current.Members.Where(member => SameHost(member.Addresses[0].Host, Host)))
        {
            MemberFolder? files = MemberFolder.Find(folder.Location, MemberFolder.NameOf(member.Id));
            int?[] used = [.. Membership.Listeners(member).Select(static address => address.Port), files?.TlsPort, files?.AdminPort];
            if (own.Intersect(used.OfType<int>()).ToArray() is [var port, ..])
                throw new CliException(ExitCodes.Conflict, Invariant($"Member {member.Id} already uses port {port} on {Host}. Choose another port."));
        }
    }

    private (string Config, string Data) ChooseDirectories(string folder)
    {
        if (RunsInPlace)
            return (EnsemblePlan.ConfigPath(folder), $"{EnsemblePlan.ConfigPath(folder)}/data");
        return _model.RunsInPlace
            ? (EnsemblePlan.DefaultConfigDirectory, EnsemblePlan.DefaultDataDirectory)
            : (_model.ConfigDirectory!, _model.Setting("dataDir") ?? EnsemblePlan.DefaultDataDirectory);
    }

    private string Configuration() => _model.Rewrite(Line.Id, new([.. Admission.WithoutPending(_current).Members, Line], version: 0), Translate);

    private string? Translate(string key, string value) => key switch
    {
        "dataDir" => DataDirectory,

        // Two members on this machine must not share a log.
        "dataLogDir" when _model.RunsInPlace => null,
        MemberFolder.TlsPortKey => Invariant($"{Ports.Client}"),
        MemberFolder.AdminPortKey => Invariant($"{Ports.Admin}"),
        _ when IsListeningHost(key) && SameHost(value, _modelHost) => Host,
        _ when value.StartsWith($"{_model.ConfigDirectory}/", StringComparison.Ordinal) => ConfigDirectory + value[_model.ConfigDirectory!.Length..],
        _ => value,
    };

    /// <summary>Copies only certificates, in case a root was appended together with its key.</summary>
    private string RootsIn(string file) =>
        string.Concat(CertificateFile.ReadAll(_model.PathOf(file)).Select(static root => root.ExportCertificatePem() + "\n"));
}
