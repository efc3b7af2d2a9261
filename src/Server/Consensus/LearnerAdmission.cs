using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Consensus.Roles;

namespace Coordination.Server.Consensus;

/// <summary>
/// Validates the first packet of incoming learner connections, and holds the connections that arrive before this server has taken its role.
/// That is common, because members finish an election at different times.
/// </summary>
internal sealed class LearnerAdmission(PeerContext context, Membership membership, LeaderElection election, ApacheSizeLimit sizeLimit)
{
    /// <summary>Why a peer with a version that <see cref="LearnerInfo.IsRetired"/> is refused.</summary>
    public const string RetiredRelease = "it runs a release of Coordination that is too old for this server. Upgrade it as docs/upgrading.md describes";

    // The limit is per port, so that connections to the observer port cannot crowd out voters.
    private const int MaxWaiting = Quorum.MaxVoters;

    private readonly List<PeerLink> _waiting = [];

    /// <summary>
    /// When the oldest waiting connection times out. The timeout exceeds the time that an election waits for a better vote. Otherwise, with
    /// a short tick, a follower that finishes the election first would be disconnected just before this server starts to lead.
    /// </summary>
    public long NextTickAt =>
        _waiting.Count == 0 ? long.MaxValue : _waiting[0].Learner!.LastReceivedAt + election.FinalWait + context.Options.Tick;

    /// <summary>Handles the first packet of a link, and passes the link to the role, holds it, or closes it.</summary>
    public void Receive(PeerLink link, in QuorumPacketView packet, Role role)
    {
        if (packet.Type is not (QuorumPacketType.FollowerInfo or QuorumPacketType.ObserverInfo))
        {
            context.Close(link, LinkCloseReason.Violation, $"received {packet.Type} before the peer identified itself");
            return;
        }

        LearnerInfo info = packet.ReadData<LearnerInfo>();
        link.Sid = info.ServerId;
        if (LearnerInfo.IsRetired(info.ProtocolVersion))
        {
            context.Report(PeerTraceKind.LearnerRefused, link.Sid, RetiredRelease);
            context.Close(link, LinkCloseReason.Refused);
            return;
        }

        if (FindReasonToReject(info, IsAheadOfCommit(link, info, role)) is { } reason)
        {
            context.Close(link, LinkCloseReason.Refused, reason);
            return;
        }

        sizeLimit.Identify(link.Sid, info.IsOwn);
        link.Learner = new LearnerProgress(link, context.Now)
        {
            IsObserver = packet.Type == QuorumPacketType.ObserverInfo,
            SharedVersion = Math.Min(info.ProtocolVersion ?? 0, context.Options.ProtocolVersion),
            AcceptedEpoch = packet.Zxid.Epoch,
            ConfigurationVersion = info.ConfigurationVersion,
        };
        if (link.IsForObservers ? role is FollowingRole { IsServing: true, Observers: not null } : role is LeadingRole)
            role.Arrived(link);
        else if (MayServeSoon(link, role) && _waiting.Count(waiting => waiting.IsForObservers == link.IsForObservers) < MaxWaiting)
            _waiting.Add(link);
        else
            context.Close(link, LinkCloseReason.RoleChanged);
    }

    public void Forget(PeerLink link) => _waiting.Remove(link);

    public void CloseOverdue()
    {
        while (NextTickAt <= context.Now)
        {
            context.Close(_waiting[0], LinkCloseReason.RoleChanged);
            _waiting.RemoveAt(0);
        }
    }

    /// <summary>Passes waiting learners to a new leader, keeps observers for a new follower, and closes the rest.</summary>
    public void RoleChanged(Role role)
    {
        PeerLink[] waiting = [.. _waiting];
        _waiting.Clear();
        foreach (PeerLink link in waiting)
        {
            if (role is LeadingRole && !link.IsForObservers && !IsNewer(link.Learner!.ConfigurationVersion))
                role.Arrived(link);
            else if (role is FollowingRole && link.IsForObservers)
                _waiting.Add(link);
            else
                context.Close(link, LinkCloseReason.RoleChanged);
        }
    }

    /// <summary>Passes the waiting observers to a follower that serves.</summary>
    public void AdmitObservers(ObserverMaster master)
    {
        for (int i = 0; i < _waiting.Count; i++)
        {
            if (!_waiting[i].IsForObservers)
                continue;
            PeerLink link = _waiting[i];
            _waiting.RemoveAt(i--);
            master.Arrived(link);
        }
    }

    /// <summary>
    /// Whether to keep a connection waiting because this server may soon be able to serve it. An observer can connect before its master is
    /// ready. A learner can connect to a server that still follows, if the learner was told first that this server is the next leader.
    /// </summary>
    private bool MayServeSoon(PeerLink link, Role role) => link.IsForObservers
        ? MayHoldObserver(link.Sid) && role is LookingRole or FollowingRole
        : role is LookingRole || (link.Learner!.IsOwn && role is FollowingRole { IsServing: true });

    // An observer that is being promoted must move on to the leader, which may have no quorum without it.
    private bool MayHoldObserver(long sid) =>
        context.Options.HasObserverMasters && !membership.IsObserver(context.Options) && !membership.IsVoter(sid);

    /// <summary>
    /// Whether the learner reports as committed a reconfiguration whose commit this follower has not received yet. That commit may name
    /// this server as the next leader, and a rejected learner would elect a different one.
    /// </summary>
    private bool IsAheadOfCommit(PeerLink link, in LearnerInfo info, Role role) =>
        info.IsOwn && !link.IsForObservers && role is FollowingRole { IsServing: true }
        && info.ConfigurationVersion == membership.Proposed?.Version;

    private bool IsNewer(long? version) => context.Options.ReconfigEnabled && version > membership.Committed.Version;

    /// <summary>Returns why a learner is rejected, or null. A learner with the leader's id would overwrite the leader's own ACKs.</summary>
    private string? FindReasonToReject(in LearnerInfo info, bool mayBeNewer) => info switch
    {
        { ProtocolVersion: null or < LearnerInfo.ApacheVersion } =>
            Invariant($"server {info.ServerId} uses a protocol older than ZAB 1.0; upgrade it"),
        _ when info.ServerId == context.Options.Sid =>
            Invariant($"it identifies itself as server {info.ServerId}, which is this server's id; check the myid files"),
        _ when IsNewer(info.ConfigurationVersion) && !mayBeNewer =>
            Invariant($"server {info.ServerId} has a newer configuration than this server"),
        _ => null,
    };
}
