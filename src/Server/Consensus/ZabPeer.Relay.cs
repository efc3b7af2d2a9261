using Coordination.Protocol;
using Coordination.Server.Consensus.Roles;

namespace Coordination.Server.Consensus;

/// <content>Calls from the replica, which go to the current role.</content>
internal sealed partial class ZabPeer
{
    public void Propose(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        if (Options.ReconfigEnabled && Events.FindConfiguration(entry) is { } next)
            ProposeConfiguration(zxid, entry, next);
        else
            RequireLeading().Propose(zxid, entry);
    }

    /// <summary>Proposes an entry that changes the configuration.</summary>
    public void ProposeConfiguration(Zxid zxid, ReadOnlySpan<byte> entry, QuorumConfiguration next) =>
        RequireLeading().ProposeConfiguration(zxid, entry, next);

    /// <summary>
    /// Leader: whether the active followers form a quorum of a configuration. Observers do not count, because they must reconnect to vote.
    /// </summary>
    public bool HasQuorumOf(QuorumConfiguration configuration) => _role is LeadingRole leading && leading.HasQuorumOf(configuration);

    /// <summary>
    /// Leader: queues a <c>sync</c> from a learner, or from a local client if the link is null. Requests are answered in order, once a
    /// quorum has confirmed the leader and all earlier proposals are committed.
    /// </summary>
    public void ConfirmSync(PeerLink? link) => RequireLeading().ConfirmSync(link);

    /// <summary>Leader: disconnects a learner whose requests cannot be queued any longer.</summary>
    public void GiveUp(PeerLink learner, string why)
    {
        if (learner.IsOver)
            return;

        Close(learner, LinkCloseReason.TooSlow, why);
        _role.Lost(learner);
    }

    /// <summary>
    /// Leader: starts a leadership transfer. See <see cref="IsHandingOver"/> and <see cref="HandOverFailure"/> for its outcome.
    /// </summary>
    /// <param name="successor">The successor, or null for the first follower that is ready. This server's id starts a new epoch.</param>
    /// <returns>False if this server does not lead, there is no candidate, or another transfer is pending.</returns>
    public bool HandOverTo(long? successor) => _role is LeadingRole leading && leading.HandOverTo(successor);

    /// <summary>Asks a Coordination leader to transfer leadership to this follower.</summary>
    /// <returns>Whether the request was sent, or this server already leads.</returns>
    public bool TryAskForLeadership() => _role switch
    {
        LeadingRole leading => leading.MayPropose,
        FollowingRole following => following.TryAskForLeadership(),
        _ => false,
    };

    /// <summary>Learner: forwards a client's request to the leader.</summary>
    /// <param name="header">The session and the operation.</param>
    /// <param name="record">The request's body.</param>
    /// <param name="identities">The client's authenticated identities.</param>
    /// <param name="asOf">For a Coordination leader: see <see cref="OwnPackets.PutAsOf"/>.</param>
    /// <returns>False if there is no leader, so that the caller must keep the request.</returns>
    public bool TryForward(in ForwardedRequestHeader header, ReadOnlySpan<byte> record, IReadOnlyList<AuthId>? identities, Zxid? asOf = null)
    {
        if (_role is not LearnerRole { IsServing: true } learner)
            return false;

        learner.Forward(header, record, identities, asOf);
        return true;
    }

    /// <summary>Learner: asks the leader whether a reconnecting client's session is valid.</summary>
    /// <returns>False if there is no leader.</returns>
    public bool TryAskRevalidation(RevalidateRequest request)
    {
        if (_role is not LearnerRole { IsServing: true } learner)
            return false;

        learner.AskRevalidation(request);
        return true;
    }

    /// <summary>The role that forwards the requests of this member's observers.</summary>
    public FollowingRole RequireMaster() =>
        _role as FollowingRole ?? throw new InvariantException(
            $"The operation requires an observer master, but this server is {_role.State}.");

    private LeadingRole RequireLeading() =>
        _role as LeadingRole ?? throw new InvariantException($"The operation requires a leader, but this server is {_role.State}.");
}
