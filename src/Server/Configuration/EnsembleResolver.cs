using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>
/// Decides whether the options of a server without a <c>zoo.cfg</c> make it an ensemble member, and finds its entry in the member list.
/// <see cref="EnsembleOptions.Servers"/> applies until a reconfiguration commits a newer list to the data directory.
/// </summary>
/// <param name="options">The validated options. <see cref="Resolve"/> adds the membership.</param>
internal sealed class EnsembleResolver(CoordinationServerOptions options, IDisk disk)
{
    private const string Source = "Ensemble options";

    private readonly List<string> _warnings = [];

    /// <summary>Resolves the options unless they come from a <c>zoo.cfg</c>. This can turn TLS on, so call it before loading certificates.</summary>
    public static void Apply(CoordinationServerOptions options, IDisk disk, Action<string> warn)
    {
        if (options.Ensemble.ConfigurationFile is not null)
            return;

        foreach (string warning in new EnsembleResolver(options, disk).Resolve())
            warn(warning);
    }

    /// <summary>Selects the member list and finds this server in it. It is safe to call again for a restart.</summary>
    /// <returns>Warnings for the operator.</returns>
    /// <exception cref="ServerConfigurationException">The options are invalid.</exception>
    /// <exception cref="StorageException">The data directory cannot be read.</exception>
    public IReadOnlyList<string> Resolve()
    {
        EnsembleOptions ensemble = options.Ensemble;
        (ensemble.Members, ensemble.Own, ensemble.Proposed) = (null, null, null);
        MembershipRules rules = new(ensemble, Source, _warnings.Add);
        if (ensemble.DynamicFile is not null)
            throw rules.Invalid("dynamicConfigFile is valid only in a zoo.cfg file. List the members as server.N instead");
        EnsembleFile file = new(disk, options.DataDirectory);
        if (ensemble.Servers.Count == 0 && ensemble.StandaloneEnabled)
        {
            RequireNoMember(file, rules);
            return _warnings;
        }

        QuorumConfiguration listed = MembershipRules.Parse(Source, ensemble.ToConfiguration);
        ensemble.Listed = listed;
        ensemble.OverridesStoredList = ensemble.DiscardsStoredList || file.IsEmptied;
        QuorumConfiguration? kept = ensemble.OverridesStoredList ? null : file.ReadCommitted();
        QuorumConfiguration members = kept ?? listed;
        if (!rules.IsEnsemble(members))
        {
            if (members.Members is [var only])
                TakeClientAddress(only, rules, isMember: false);
            return _warnings;
        }

        rules.RequireLimits();
        long id = MyIdFile.Find(disk, options.DataDirectory, ensemble.MyId, options.ExtendedTypes);
        if ((members.Find(id) ?? listed.Find(id)) is not { } own)
            throw rules.Invalid(
                Invariant($"{MyIdFile.Name} gives this server the id {id}, but the member list has no server.{id}. Correct the id or the list"));

        if (kept is not null)
            Compare(kept, listed, file.Path, id);
        TakeClientAddress(own, rules, isMember: true);
        rules.SetMembership(members, own);
        if (options.ReconfigEnabled)
            rules.WarnOfWildcards(members);
        if (options.ReconfigEnabled && !ensemble.DiscardsStoredList)
            ensemble.Proposed = file.ReadProposed();
        return _warnings;
    }

    /// <summary>
    /// Prevents an ensemble member that has lost its member list from starting as a standalone server. It would acknowledge writes with
    /// zxids that the ensemble assigns to other writes.
    /// </summary>
    private void RequireNoMember(EnsembleFile file, MembershipRules rules)
    {
        if (options.Ensemble.MyId is { } id)
            throw rules.Invalid(
                Invariant($"myid is {id}, but no members are listed. List them as server.N, or remove myid to run a standalone server"));

        // A standalone Apache server can have a myid file too, but it has no epoch files.
        string myId = Path.Combine(options.DataDirectory, MyIdFile.Name);
        bool wasMember = disk.Exists(myId) && EpochFiles.Exist(disk, Path.Combine(options.DataDirectory, DataFileName.FormatDirectory));
        if (!wasMember && !disk.Exists(file.Path))
            return;

        throw rules.Invalid(
            $"no members are listed, but '{options.DataDirectory}' contains the data of an ensemble member. List the members as "
            + $"server.N. To leave the ensemble permanently and run standalone, delete '{MyIdFile.Name}', '{Path.GetFileName(file.Path)}' "
            + $"and '{Path.GetFileName(file.NextPath)}' in that directory. The standalone server will lack any acknowledged writes that "
            + "this member has not received");
    }

    /// <summary>Warns if the committed list overrides the options, because editing the options then has no effect.</summary>
    private void Compare(QuorumConfiguration kept, QuorumConfiguration listed, string path, long id)
    {
        if (kept.Find(id) is null)
            _warnings.Add(
                Invariant($"{Source}: this server (server.{id}) was removed from the ensemble. It follows the leader without voting until it is ")
                + "added again");
        if (kept.HasSameMembers(listed))
            return;

        _warnings.Add(string.Create(
            CultureInfo.InvariantCulture,
            $"{Source}: the listed members are ignored because a reconfiguration committed a different list (version {kept.Version:x}), "
            + $"stored in '{path}'. To use the list in the options instead, stop all members and empty that file on each. Acknowledged "
            + $"writes can be lost if a quorum of that list does not have the latest data"));
    }

    /// <summary>Adopts the client address in this server's member list entry, because the other members advertise it to clients.</summary>
    private void TakeClientAddress(QuorumMember own, MembershipRules rules, bool isMember)
    {
        rules.TakeSecureAddress(own, options.Tls, isMember);
        if (options.Tls.Violation() is { } violation)
            throw rules.Invalid(violation);
        if (own.ClientAddress is not { } address)
            return;

        options.UsePlainPort(address.Port);
        options.ListenHost = address.IsWildcard ? null : ClientSettings.HostName(address.Host);
        options.ListenAddress = address.IsWildcard
            ? WildcardAddress.Address
            : rules.ResolveClientHost(address.Host, isMember) ?? options.ListenAddress;
    }
}
