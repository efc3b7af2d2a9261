using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network.Ensemble;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Peers;
using Coordination.Server.Runtime.Persistence;

namespace Coordination.Server.Runtime;

/// <summary>The steps of a loop iteration that only an ensemble member has: peer I/O, status reports and leadership transfers.</summary>
internal sealed class MemberDriver
{
    private readonly Replica _replica;
    private readonly ZabPeer _peer;
    private readonly SnapshotPipeline _snapshots;
    private readonly Action<PeerStatus, bool>? _statusChanged;
    private TaskCompletionSource<TransferOutcome>? _transfer;
    private (PeerStatus Status, bool IsServing) _reported;

    public MemberDriver(Replica replica, MemberDependencies member, SnapshotPipeline snapshots, ServerLog log, Action<LoopInput> post)
    {
        _replica = replica;
        _peer = replica.Ensemble ?? throw new InvalidOperationException("The server is not a member of an ensemble.");
        _peer.Context.IsVoterDown = member.IsVoterDown;
        _snapshots = snapshots;
        _statusChanged = member.StatusChanged;
        Memory = new VoterMemory(replica.Statistics.TreeLimit, _peer.Membership, member.IsVoterDown, log.Memory);
        Learners = new LearnerTransport(member.Poll, new LearnerInputs(post, log), member.Links);
        Peers = new PeerIO(new PeerIODependencies
        {
            Peer = _peer,
            State = new ReplicaMemberState(replica, snapshots),
            Store = member.Store,
            Transport = Learners,
            Gate = member.Links.Gate,
            ObserverMasterPort = member.ObserverMasterPort,
            Notify = member.Notify,
            Log = log,
            Post = post,
            Configurations = member.Configurations,
            ForDialing = member.ForDialing,
            ConfigurationChanged = member.ConfigurationChanged,
            MaxData = member.MaxData,
        });
    }

    /// <summary>The quorum port and the connection to the leader.</summary>
    public LearnerTransport Learners { get; }

    public PeerIO Peers { get; }

    public VoterMemory Memory { get; }

    public void BeginIteration(long now)
    {
        Peers.Traffic.BeginIteration(now);
        if (Peers.Traffic.ReadDeferredCommits())
            _replica.CompleteIteration();
    }

    public void CheckTime(long now)
    {
        if (Peers.NextDueAt <= now)
            Peers.Traffic.CheckTime();
    }

    /// <summary>Reports a finished leadership transfer or a change of the member's role, if this iteration caused one.</summary>
    public void EndIteration()
    {
        (PeerStatus Status, bool IsServing) current = (_replica.Status, _replica.IsServing);
        if (_transfer is { } transfer && !_peer.IsTransferringLeadership && current is { Status.IsEstablished: true, IsServing: true })
        {
            _transfer = null;
            transfer.SetResult(current.Status.State == PeerState.Leading
                ? new TransferOutcome(null, _peer.TransferFailure)
                : new TransferOutcome(current.Status.Leader, null));
        }

        Memory.Update(_replica.Statistics.TreeBytes);
        _snapshots.CheckStatus();
        if (current == _reported)
            return;

        _reported = current;
        _statusChanged?.Invoke(current.Status, current.IsServing);
    }

    /// <summary>
    /// Begins a leadership transfer. If <paramref name="successor"/> is null, any suitable follower may take over, and a transfer that is
    /// already in progress is awaited instead of causing a rejection.
    /// </summary>
    /// <returns>A task that completes when this member serves clients again.</returns>
    public Task<TransferOutcome> TransferLeadership(long? successor)
    {
        bool isInProgress = _peer.IsTransferringLeadership;
        bool isAccepted = successor is null ? isInProgress || (_peer.HasSuccessor && _peer.TransferLeadershipTo(null)) : _peer.TransferLeadershipTo(successor);
        if (isAccepted)
            return (_transfer ??= new TaskCompletionSource<TransferOutcome>(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

        string rejection = isInProgress ? "another leadership transfer is in progress" : "it is not a connected voting follower";
        return Task.FromResult(new TransferOutcome(null, rejection));
    }
}

/// <summary>The result of a leadership transfer.</summary>
/// <param name="Successor">The new leader, or null if no other server is known to lead.</param>
/// <param name="Rejection">Why the transfer failed, or null if it is not known to have failed.</param>
internal readonly record struct TransferOutcome(long? Successor, string? Rejection);
