using Coordination.Protocol;

namespace Coordination.Server.Consensus.Roles;

/// <summary>Tracks the configurations that a learner receives from one leader, and decides which are in force.</summary>
internal sealed class LeaderConfigurations(
    PeerContext context, History history, Membership membership, MembershipChanges changes, long leader)
{
    private QuorumConfiguration? _announced;
    private QuorumConfiguration? _leadersNewest;

    // The version of the newest configuration in the entries that the leader has sent.
    private long _newestInLog;

    /// <summary>Records the configuration in NEWLEADER.</summary>
    public void Announce(in QuorumPacketView packet)
    {
        if (!context.Options.ReconfigEnabled || !packet.HasData)
            return;

        _announced = ReadConfiguration(packet.ReadText());
        if (_announced is not null)
            See(_announced);
    }

    public void ForgetTruncatedChange()
    {
        if (membership.Proposed?.Version > Math.Max(history.Last.Value, _newestInLog))
            changes.Withdraw();
    }

    /// <summary>Forgets a proposed change that a snapshot up to this zxid does not contain.</summary>
    public void ForgetChangeBefore(Zxid last)
    {
        if (_announced is not null)
            ForgetChangeBetween(Math.Max(_announced.Version, _newestInLog), last);
    }

    /// <summary>
    /// Discards a proposed configuration whose entry the leader's history skips. This cannot wait for UPTODATE: once the log extends past
    /// that zxid, this server would treat the change as part of its history if it became the leader.
    /// </summary>
    public void ForgetChangeBetween(long known, Zxid later)
    {
        if (membership.Proposed?.Version is { } version && new Zxid(version).Counter > 0
            && version > Math.Max(known, history.Last.Value) && version < later.Value)
        {
            changes.Withdraw();
        }
    }

    /// <summary>Records a configuration that the leader sends before its history.</summary>
    public void ReceiveMembers(in QuorumPacketView packet)
    {
        if (!context.Options.ReconfigEnabled || ReadConfiguration(packet.ReadText()) is not { } members)
            return;

        if (packet.Type == ExtensionPackets.CommittedMembers)
            changes.Activate(members);
        else
            changes.See(members, context.Outbox.Log.Entries.Count);
    }

    private QuorumConfiguration? ReadConfiguration(string text)
    {
        try
        {
            QuorumConfiguration configuration = QuorumConfiguration.Parse(text);
            _ = Quorum.Of(configuration);
            return configuration;
        }
        catch (QuorumConfigurationException wrong)
        {
            context.Note(PeerTraceKind.Violation, leader, $"cannot parse the leader's configuration: {wrong.Message}");
            return null;
        }
    }

    /// <summary>
    /// Activates the leader's configuration at UPTODATE, if it is committed. An uncommitted one stays proposed, or elections would spread
    /// it and bypass the old quorum. A proposed configuration that the established leader lacks is discarded.
    /// </summary>
    public void ActivateAnnounced()
    {
        if (_announced is null)
            return;

        if (IsAgreed(_announced))
            changes.Activate(_announced);
        if (membership.Proposed is not { } proposed)
            return;

        if (proposed.Version > Math.Max(_announced.Version, _newestInLog))
            changes.Withdraw();
        else if (IsAgreed(proposed))
            changes.Activate(proposed);
    }

    // The initial version is committed when its leader is established, and every later one with its transaction.
    private bool IsAgreed(QuorumConfiguration configuration) =>
        new Zxid(configuration.Version).Counter == 0 || configuration.Version <= history.Committed.Value;

    /// <summary>Records the configuration that an entry proposes, if any.</summary>
    public void LookForConfiguration(ReadOnlySpan<byte> entry)
    {
        if (!context.Options.ReconfigEnabled || context.Events.FindConfiguration(entry) is not { } configuration)
            return;

        _newestInLog = configuration.Version;
        See(configuration);
    }

    /// <summary>
    /// Only one reconfiguration is in flight at a time, so a newer configuration proves that the previous one is committed. That one is
    /// activated first, because its quorum must agree to the newer one.
    /// </summary>
    private void See(QuorumConfiguration configuration)
    {
        if (_leadersNewest is { } earlier && earlier.Version < configuration.Version)
            changes.Activate(earlier);
        if (_leadersNewest is null || _leadersNewest.Version < configuration.Version)
            _leadersNewest = configuration;
        changes.See(configuration, context.Outbox.Log.Entries.Count);
    }
}
