using Coordination.Protocol;
using Coordination.Server.Consensus.Election;

namespace Coordination.Server.Consensus;

/// <summary>Changes the <see cref="Membership"/>, saves each change, and updates the parts that depend on the members.</summary>
internal sealed class MembershipChanges(PeerContext context, Membership membership, LeaderElection election, ApacheSizeLimit sizeLimit)
{
    /// <summary>
    /// Records a proposed configuration, unless a newer one is known, and saves it before its log entry. A server that has acknowledged the
    /// entry must still require the new quorum after a crash (ZOOKEEPER-1324).
    /// </summary>
    /// <param name="afterEntries">How many entries of <see cref="ZabOutbox.Log"/> are written before the configuration.</param>
    public void See(QuorumConfiguration configuration, int afterEntries)
    {
        if (!membership.Propose(configuration))
            return;

        context.Note(PeerTraceKind.ConfigurationChanged, -1, $"version {configuration.Version:x} was proposed");
        context.Outbox.Disk.Add(new DiskCommand(DiskCommandKind.KeepProposed, afterEntries, Configuration: configuration));
        MembersChanged();
    }

    /// <summary>Discards the proposed configuration. Call this when the history of a leader with a quorum lacks that proposal.</summary>
    public void Withdraw()
    {
        if (membership.Proposed is not { } proposed)
            return;

        context.Note(PeerTraceKind.ConfigurationChanged, -1, $"proposed version {proposed.Version:x} was discarded");
        membership.Withdraw();
        context.Outbox.Disk.Add(new DiskCommand(DiskCommandKind.ForgetProposed, context.Outbox.Log.Entries.Count));
        MembersChanged();
    }

    public void Activate(QuorumConfiguration configuration)
    {
        if (!membership.Activate(configuration))
            return;

        context.Note(PeerTraceKind.ConfigurationChanged, -1, $"version {configuration.Version:x}");
        SaveCommitted();
        MembersChanged();
        context.Events.ConfigurationActivated(configuration);
    }

    public void SaveCommitted() =>
        context.Outbox.Disk.Add(new DiskCommand(DiskCommandKind.KeepCommitted, context.Outbox.Log.Entries.Count, Configuration: membership.Committed));

    private void MembersChanged()
    {
        election.Reconfigure(membership.ToElectorate());
        sizeLimit.Update();
    }
}
