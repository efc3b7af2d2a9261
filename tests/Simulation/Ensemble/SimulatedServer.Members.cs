using System.Text;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Simulation.Rules;

namespace Coordination.Simulation.Ensemble;

/// <content>Reads and writes the server's membership configuration files.</content>
internal sealed partial class SimulatedServer
{
    private const string ConfigurationFile = "/conf/zoo.cfg";

    /// <summary>The store for configurations; null if reconfiguration is disabled.</summary>
    public IConfigurationStore? Configurations { get; private set; }

    // The role that an operator writes into the configuration of a non-member.
    private QuorumRole RoleOfStranger => _world.Plan.Script is not null || _chance.Happens(700) ? QuorumRole.Participant : QuorumRole.Observer;

    private ZabStart StartFrom(RecoveredMember member)
    {
        if (!_world.Plan.Reconfigures)
            return Store!.StartOf(member, _world.Configuration, null);

        DynamicConfigurationFiles files = new(Disk, ConfigurationFile);
        QuorumConfiguration? next = files.ReadNext();
        QuorumConfiguration members = ReadMembers(files) is { } known && IsToGoBy(known, next) ? known : WriteMembers();

        // Servers with odd ids act as embedded servers, which prefer the membership in their data if it is newer.
        string? file = Sid % 2 == 0 ? ConfigurationFile : null;
        EnsembleOptions options = new()
        {
            Own = ConfigurationFiles.FindOwn(members, next, Sid),
            Members = members,
            Proposed = next,
            Replaced = next is null ? null : files.ReadReplacedBy(next),
            ConfigurationFile = file,
        };
        Configurations = new ConfigurationFiles(files, Sid);
        QuorumConfiguration? proposed = ConfigurationFiles.ProposedOf(options, member.State);
        return Store!.StartOf(member, ConfigurationFiles.CommittedOf(options, proposed), proposed);
    }

    // A joining server can start with its existing files, but half of the operators add it to the member list anyway.
    private bool IsToGoBy(QuorumConfiguration known, QuorumConfiguration? next) =>
        known.Find(Sid) is not null || (ConfigurationFiles.FindOwn(known, next, Sid) is not null && _chance.Happens(500));

    private string DescribeMembers()
    {
        if (!_world.Plan.Reconfigures)
            return "";
        Membership known = Replica!.Ensemble!.Membership;
        return $", members {MemberList.Of(known.Committed)}{(known.Proposed is { } next ? $", next {MemberList.Of(next)}" : "")}";
    }

    /// <summary>Reads the member list as the real server does, without the warnings.</summary>
    private QuorumConfiguration? ReadMembers(DynamicConfigurationFiles files)
    {
        if (SmallFile.TryRead(Disk, ConfigurationFile) is not { } text)
            return null;

        IReadOnlyList<PropertyEntry> entries = JavaProperties.Parse(text);
        return entries.LastOrDefault(static entry => entry.Key == DynamicConfigurationFiles.Key) is { Value: { } path }
            ? files.ReadCommitted(path)
            : QuorumConfiguration.Parse(entries.Where(static entry => QuorumConfiguration.IsKey(entry.Key)));
    }

    /// <summary>Configures a new or removed server as the manual instructs: with the current members and the server itself.</summary>
    private QuorumConfiguration WriteMembers()
    {
        MemberList present = _world.Rules.Members.Present;
        List<QuorumMember> members = [.. present.Roles.Where(member => member.Key != Sid).Select(static member => SimulatedWorld.MemberOf(member.Key, member.Value))];
        if (present.RoleOf(Sid) is null)
            _world.Probes.Hit("stranger-started");
        members.Add(SimulatedWorld.MemberOf(Sid, present.RoleOf(Sid) ?? RoleOfStranger));
        QuorumConfiguration written = new(members, 0);
        Disk.CreateDirectory(Path.GetDirectoryName(ConfigurationFile)!);
        Disk.Put(ConfigurationFile, Encoding.UTF8.GetBytes(written.ToFileText(withVersion: false) + "\n"));
        return written;
    }
}
