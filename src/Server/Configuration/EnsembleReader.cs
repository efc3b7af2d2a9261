using System.Globalization;
using System.Net;
using Coordination.Protocol;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>
/// Decides whether a <c>zoo.cfg</c> makes this server an ensemble member, and finds its entry in the member list. The members are listed in
/// that file or in its <c>dynamicConfigFile</c>, and the server's id is in <c>myid</c>. <see cref="EnsembleResolver"/> does the same
/// without a file.
/// </summary>
/// <param name="options">All other settings. <see cref="Read"/> adds the membership.</param>
/// <param name="report">Receives warnings, and the problems that do not prevent further checks.</param>
internal sealed class EnsembleReader(string file, CoordinationServerOptions options, ConfigurationReport report)
{
    private readonly MembershipRules _rules = new(options.Ensemble, file, report.Warn);

    /// <summary>Reads the member list and finds this server in it.</summary>
    /// <param name="lines">The member lines of the configuration file.</param>
    /// <param name="image">Supplies the id if there is no <c>myid</c> file.</param>
    /// <exception cref="ServerConfigurationException">The list or the id is invalid.</exception>
    public void Read(IReadOnlyList<PropertyEntry> lines, ImageEnvironment image)
    {
        EnsembleOptions ensemble = options.Ensemble;
        ensemble.ConfigurationFile = file;
        QuorumConfiguration members = ensemble.DynamicFile is { } dynamic
            ? ReadDynamic(dynamic, lines)
            : MembershipRules.Parse(file, () => QuorumConfiguration.Parse(lines));
        ensemble.Listed = members;
        if (ensemble.MembersInDataDirectory)
        {
            ReadStored(members, image);
            return;
        }

        RequireNewest(members);
        if (!_rules.IsEnsemble(members))
        {
            if (members.Members is [var only] && TakeClientAddress(only, isMember: false) is { } ignored)
                report.Warn($"{file}: {ignored}. Until then, the server ignores the address in the member list");
            return;
        }

        DynamicConfigurationFiles files = new(PhysicalDisk.Instance, file);
        QuorumConfiguration? proposed = options.ReconfigEnabled ? Read(files.ReadNext) : null;
        Join(members, image, id => ConfigurationFiles.FindOwn(members, proposed, id) ?? Read(() => FindJoining(files, members, id)));
        ensemble.Proposed = proposed;
        ensemble.Replaced = proposed is null ? null : Read(() => files.ReadReplacedBy(proposed));
    }

    /// <summary>
    /// Finds the addresses of a server that stopped while only its placeholder was listed. It must start, because the leader may have
    /// proposed a list that needs its vote.
    /// </summary>
    private static QuorumMember? FindJoining(DynamicConfigurationFiles files, QuorumConfiguration members, long id) =>
        JoinPlaceholder.IsListed(id, members) && files.ReadReplacedBy(members)?.Find(id) is { } observer
            ? new(id, QuorumRole.Participant, observer.Addresses, observer.ClientAddress) { SecureClientAddress = observer.SecureClientAddress }
            : null;

    /// <summary>
    /// Configures this server from the member list in the data directory (<c>coordination.membersInDataDir</c>). If this server is in the
    /// <c>zoo.cfg</c> but not in that list, it joins without a vote.
    /// </summary>
    private void ReadStored(QuorumConfiguration listed, ImageEnvironment image)
    {
        EnsembleOptions ensemble = options.Ensemble;
        (options.ReconfigEnabled, ensemble.StandaloneEnabled) = (true, false);
        options.CreateDatabase &= !ensemble.BootstrapsWhenAllEmpty;
        if (listed.Members.Count == 0)
            throw _rules.Invalid("coordination.membersInDataDir requires server.N lines");

        StoredMembers stored = Read(() => StoredMembers.Read(options.DataDirectory, listed, warning => report.Warn($"{file}: {warning}")));
        _ = _rules.IsEnsemble(stored.Committed);
        Join(stored.Committed, image, id => stored.Committed.Find(id) ?? listed.Find(id));
        (ensemble.Proposed, ensemble.OverridesStoredList) = (stored.Proposed, stored.IsDiscarded);
    }

    /// <summary>Configures this server as a member. <paramref name="findOwn"/> looks up its member list entry by server id.</summary>
    private void Join(QuorumConfiguration members, ImageEnvironment image, Func<long, QuorumMember?> findOwn)
    {
        report.Collect(_rules.RequireLimits);
        long? wanted = image.IdFor(options.DataDirectory);
        long id = Read(() => MyIdFile.Find(PhysicalDisk.Instance, options.DataDirectory, wanted, options.ExtendedTypes));
        if (findOwn(id) is not { } own)
            throw _rules.Invalid(
                $"'{(wanted is null ? Path.Combine(options.DataDirectory, MyIdFile.Name) : "ZOO_MY_ID")}' "
                + Invariant($"gives this server the id {id}, but ")
                + Invariant($"the member list has no server.{id}. Correct the id or the list")
                + (members.Version > 0 ? ". To add this server to the ensemble, give it its original zoo.cfg again" : ""));

        if (TakeClientAddress(own, isMember: true) is { } conflict)
            throw _rules.Invalid(conflict);
        _rules.SetMembership(members, own);
        if (options.ReconfigEnabled)
            _rules.WarnOfWildcards(members);
    }

    /// <summary>
    /// Rejects the <c>zoo.cfg</c>'s member list if the data directory holds a newer, different one, left by a reconfiguration while the
    /// server ran without a <c>zoo.cfg</c>. The members of the outdated list could otherwise elect a leader that lacks later writes.
    /// </summary>
    private void RequireNewest(QuorumConfiguration members)
    {
        EnsembleFile kept = new(PhysicalDisk.Instance, options.DataDirectory);
        if (Read(kept.ReadCommitted) is not { } newer || newer.Version <= members.Version || newer.HasSameMembers(members))
            return;

        throw _rules.Invalid(string.Create(
            CultureInfo.InvariantCulture,
            $"the member list in '{kept.Path}' (version {newer.Version:x}) is newer than the list in this file. Copy its server, group "
            + $"and weight lines over those in this file, then delete it. To use this file's list instead, stop all members and delete "
            + $"'{kept.Path}' on each. Acknowledged writes can then be lost if a quorum of this file's list does not have the latest "
            + $"data"));
    }

    private QuorumConfiguration ReadDynamic(string path, IReadOnlyList<PropertyEntry> lines)
    {
        if (lines.Count > 0)
            throw new ServerConfigurationException(
                Invariant($"{file}:{lines[0].Line}: {lines[0].Key} must be in the file that dynamicConfigFile names"));

        List<PropertyEntry> entries = EditedText.ParseProperties(
            ServerConfiguration.ReadText(path, $"{file}: cannot read '{path}', which an ensemble member needs"));
        foreach (PropertyEntry entry in entries)
        {
            if (entry.Key == "version" || !QuorumConfiguration.IsKey(entry.Key))
                throw new ServerConfigurationException(
                    Invariant($"{path}:{entry.Line}: {entry.Key} is not allowed in this file, which can contain only server, group and weight ")
                    + "lines");
        }

        QuorumConfiguration members = MembershipRules.Parse(path, () => QuorumConfiguration.Parse(entries));
        if (members.Members.Count == 0)
        {
            throw new ServerConfigurationException(
                $"{path}: the file lists no members, and an ensemble member must not run standalone on its data. List the members, or "
                + "remove dynamicConfigFile if this is a standalone server");
        }

        string ending = path[(path.LastIndexOf('.') + 1)..];
        return long.TryParse(ending, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long version) && version >= 0
            ? members.WithVersion(version)
            : members;
    }

    /// <summary>
    /// Uses the client address in this server's <c>server.N</c> line, unless <c>clientPort</c> or <c>clientPortAddress</c> conflicts with
    /// it.
    /// </summary>
    /// <returns>Null on success. Otherwise a description of the conflict, and the plain-text address is unchanged.</returns>
    private string? TakeClientAddress(QuorumMember own, bool isMember)
    {
        _rules.TakeSecureAddress(own, options.Tls, isMember);
        if (own.ClientAddress is not { } address)
            return null;

        string conflict = $"but the member list gives this server the client address {address}. Make them match";
        if (options.PlainPort && options.Port != address.Port)
            return Invariant($"clientPort is {options.Port}, {conflict}");

        IPAddress configured = options.ListenAddress;
        IPAddress listed = (address.IsWildcard ? null : _rules.ResolveClientHost(address.Host, isMember)) ?? configured;
        if (!configured.Equals(IPAddress.IPv6Any) && !configured.Equals(IPAddress.Any) && !configured.Equals(listed))
            return Invariant($"clientPortAddress is {configured}, {conflict}");

        options.UsePlainPort(address.Port);
        options.ListenAddress = listed;
        if (!address.IsWildcard)
            options.ListenHost = ClientSettings.HostName(address.Host);
        return null;
    }

    private T Read<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (StorageException e)
        {
            throw _rules.Invalid(e.Message);
        }
    }
}
