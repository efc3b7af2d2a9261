using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Storage;

namespace Coordination.Server.Configuration;

/// <summary>
/// The member lists of a server that sets <c>coordination.membersInDataDir</c>. The voters come from the list in the data directory,
/// because only a reconfiguration can change them safely. Their addresses come from <c>zoo.cfg</c>, so that a server started on a copy of
/// the data directory does not connect to the original ensemble.
/// </summary>
/// <param name="Proposed">The member list of a reconfiguration that is not known to be committed, or null.</param>
/// <param name="IsDiscarded">Whether an operator has emptied the file that stores the committed list.</param>
internal sealed record StoredMembers(QuorumConfiguration Committed, QuorumConfiguration? Proposed, bool IsDiscarded)
{
    /// <summary>Combines the stored lists with the one in the <c>zoo.cfg</c>, and warns if they have different members.</summary>
    /// <exception cref="StorageException">A stored list cannot be read.</exception>
    public static StoredMembers Read(string dataDirectory, QuorumConfiguration listed, Action<string> warn)
    {
        EnsembleFile file = new(PhysicalDisk.Instance, dataDirectory);
        QuorumConfiguration committed = WithAddresses(file.ReadCommitted(), listed) ?? listed;
        string stored = $"the members are stored in '{file.Path}', and only a reconfiguration changes them";
        if (Except(listed, committed) is { Length: > 0 } added)
            warn($"{stored}. Listed here, but without a vote until you run 'coordination members add': {PeerTrace.NameServers(added)}");
        if (Except(committed, listed) is { Length: > 0 } missing)
        {
            warn(
                $"{stored}. Not listed here, but still members: {PeerTrace.NameServers(missing)}. Without a quorum of the stored members, "
                + "this server does not serve. Keep them running (in Kubernetes, restore 'replicas') until 'coordination members remove' "
                + "has removed them");
        }

        return new StoredMembers(committed, WithAddresses(file.ReadProposed(), listed), file.IsEmptied);
    }

    private static long[] Except(QuorumConfiguration these, QuorumConfiguration those) =>
        [.. these.Members.Select(static member => member.Id).Where(id => those.Find(id) is null)];

    private static QuorumConfiguration? WithAddresses(QuorumConfiguration? stored, QuorumConfiguration listed) =>
        stored is null or { IsHierarchical: true }
            ? stored
            : new QuorumConfiguration(
                stored.Members.Select(member => listed.Find(member.Id) is { } line
                    ? new QuorumMember(member.Id, member.Role, line.Addresses, line.ClientAddress) { SecureClientAddress = line.SecureClientAddress }
                    : member),
                stored.Version);
}
