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

    /// <summary>Discards a proposed configuration that is missing from a snapshot that ends at the given zxid.</summary>
    public void ForgetChangeBefore(Zxid last)
    {
        if (_announced is not null)
            ForgetChangeBetween(Math.Max(_announced.Version, _newestInLog), last);
    }

    /// <summary>
    /// Discards the proposed configuration if its zxid falls into a gap in the leader's history, which means that the leader never had the
    /// proposal. This cannot wait for UPTODATE: once the local log extends past that zxid, this server would assume that the proposal is in
    /// its log if it became the leader.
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
    /// At UPTODATE, activates the configuration that NEWLEADER carried, if it is committed. An uncommitted one must not be activated,
    /// because election notifications would spread it to other servers before the old configuration's quorum has agreed. Also discards a
    /// proposed configuration that the leader does not have.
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

    // The first configuration (counter 0) is committed when its leader is established. Each later one is committed with its transaction.
    private bool IsAgreed(QuorumConfiguration configuration) =>
        new Zxid(configuration.Version).Counter == 0 || configuration.Version <= history.Committed.Value;

    public void LookForConfiguration(ReadOnlySpan<byte> entry)
    {
        if (!context.Options.ReconfigEnabled || context.Events.FindConfiguration(entry) is not { } configuration)
            return;

        _newestInLog = configuration.Version;
        See(configuration);
    }

    /// <summary>
    /// Records a configuration from the leader as proposed. Only one reconfiguration runs at a time, so the leader's previous configuration
    /// must be committed. That one is activated first, because committing the new one needs a quorum of both.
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
