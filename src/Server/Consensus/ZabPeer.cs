using Coordination.Protocol;
using Coordination.Server.Consensus.Election;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Consensus.Leading;
using Coordination.Server.Consensus.Liveness;
using Coordination.Server.Consensus.Roles;

namespace Coordination.Server.Consensus;

/// <summary>
/// One ensemble member as a deterministic state machine that speaks ZAB as Apache ZooKeeper does. In each loop iteration the host calls
/// <see cref="BeginTurn"/>, the inputs, <see cref="CompleteTurn"/> and <see cref="TryDeliver"/>, and then carries out the
/// <see cref="Outbox"/>. The current <see cref="Role"/> handles most inputs.
/// </summary>
internal sealed partial class ZabPeer : IPeer
{
    private readonly Dictionary<long, int> _yieldedEpochs = [];
    private Role _role;
    private long _roleSince;
    private int _pendingDiskOrders;

    public ZabPeer(ZabOptions options, ZabStart start, ZabOutbox outbox, IPeerEvents events)
    {
        Options = options;
        Masters = new MasterChoice(options.Sid);
        Heartbeats = new Heartbeats(options.HeartbeatTimeout);
        Attempts = new RoleAttempts(options);
        Admission = new LearnerAdmission(this);
        Outbox = outbox;
        Events = events;
        CommitRecord record = start.Record ?? CommitRecord.None;
        History = new History(start.Last, options.MaxHistoryBytes, record.Committed);
        Guard = new HistoryGuard(this, record, start.IsSuspect, start.QuarantineRoom)
        {
            MayDiscard = start.MayDiscard,
            Rejected = start.Rejected,
        };
        Votes = new VoteFilter(this);
        Lists = new MemberListGuard(this, start.MayBootstrap);
        Digests = new DigestProbe(outbox, Guard);
        if (start.Recent is { } recent)
        {
            History.Recover(recent.Before, recent.Batches);
            recent.Release();
        }

        IsTrusted = start.IsTrusted;
        Epochs = new Epochs(start.AcceptedEpoch, start.CurrentEpoch, outbox);
        Membership = new Membership(start.Configuration);
        if (start.Proposed is { } proposed)
            Membership.Propose(proposed);
        Election = new LeaderElection(
            new ElectionOptions
            {
                MyId = options.Sid,
                AdoptsConfigurations = options.ReconfigEnabled,
                AdoptsAnyFirstVersion = options.StoresMembers,
                MaxEpochJump = options.MaxEpochJump,
                MinInterval = options.MinNotificationInterval,
                MaxInterval = options.MaxNotificationInterval,
                Timeout = options.ElectionTimeout,
                HeartbeatTimeout = options.HeartbeatTimeout,
            },
            Membership.ToElectorate());
        SizeLimit = new ApacheSizeLimit(this);
        SizeLimit.Update();
        _role = new LookingRole(this);
    }

    public ZabOptions Options { get; }

    public ZabOutbox Outbox { get; }

    public History History { get; }

    /// <summary>
    /// Whether the history is complete. A lost disk leaves an empty history, without the entries that this server acknowledged. Such a
    /// member could elect a leader that lacks them, so it has no vote until it has a leader's snapshot.
    /// </summary>
    public bool IsTrusted { get; private set; }

    /// <summary>Whether this member's tree may not be the ensemble's. No client may read it, not even in read-only mode.</summary>
    public bool IsKeptOut => !IsTrusted || Guard.Has(HistoryTraits.KeptOut);

    /// <summary>What this member knows to be committed, and which ensemble it belongs to.</summary>
    public HistoryGuard Guard { get; }

    /// <summary>Takes the tree's digests for the leader's comparison.</summary>
    public DigestProbe Digests { get; }

    public Epochs Epochs { get; }

    public Membership Membership { get; }

    public LeaderElection Election { get; }

    /// <summary>The time of this loop iteration, in monotonic milliseconds.</summary>
    public long Now { get; private set; }

    public PeerStatus Status { get; private set; } = new(PeerState.Looking, -1, 0, false, default);

    /// <summary>Whether this server leads and accepts proposals.</summary>
    public bool MayPropose => _role is LeadingRole { MayPropose: true };

    /// <summary>Whether this server still leads, but too few followers are connected to commit anything.</summary>
    public bool LeadsWithoutQuorum => _role is LeadingRole leading && !leading.HasQuorum;

    /// <summary>The statistics of an established leader, or null.</summary>
    public LeaderStatistics? LeaderStatistics => (_role as LeadingRole)?.Statistics;

    public ApacheSizeLimit SizeLimit { get; }

    public PeerStatistics Statistics { get; } = new();

    /// <summary>The learners of this leader or observer master.</summary>
    public IReadOnlyList<LearnerProgress> Learners => (_role as LeadingRole)?.Learners ?? ObserverMaster?.Observers ?? [];

    /// <summary>The observer master of a follower, or null.</summary>
    public ObserverMaster? ObserverMaster => (_role as FollowingRole)?.Observers;

    /// <summary>Whether this server leads and a follower could take over without an election.</summary>
    public bool HasSuccessor => _role is LeadingRole leading && leading.HasSuccessor;

    /// <summary>Whether a leadership transfer is pending.</summary>
    public bool IsHandingOver => _role is LeadingRole { IsHandingOver: true };

    /// <summary>Why this leader's last transfer failed, or null.</summary>
    public string? HandOverFailure => (_role as LeadingRole)?.HandOverFailure;

    public Zxid LastProposed => _role is LeadingRole leading ? leading.LastProposed : History.Last;

    public Zxid LastCommitted => History.Committed;

    /// <summary>When <see cref="Tick"/> is next due, in monotonic milliseconds.</summary>
    public long NextTickAt => _role.NextTickAt;

    /// <summary>Whether this server's disk has reached its reserve.</summary>
    public bool IsDiskFull => FullDisks.Contains(Options.Sid);

    /// <summary>Whether clients' writes are rejected, because too many members' disks are nearly full.</summary>
    public bool RefusesWrites => _role switch
    {
        LeadingRole leading => leading.RefusesWrites,
        LearnerRole learner => learner.RefusesWrites,
        _ => false,
    };

    internal IPeerEvents Events { get; }

    /// <summary>The last zxid that this server reports in votes and in ACKEPOCH.</summary>
    internal Zxid ReportedLast => IsTrusted ? History.Last : Vote.Untrusted;

    /// <summary>Whether no log write, epoch save, truncation or installation is in flight.</summary>
    internal bool IsDiskQuiet => _pendingDiskOrders == 0 && !Epochs.IsSaving && History.Persisted == History.Last;

    internal FullDisks FullDisks { get; } = new();

    /// <summary>The epoch in which a DIFF or TRUNC failed, so that the next attempt asks for a snapshot; otherwise 0.</summary>
    internal int SnapshotWantedIn { get; set; }

    internal LearnerAdmission Admission { get; }

    internal Heartbeats Heartbeats { get; }

    internal RoleAttempts Attempts { get; }

    internal MasterChoice Masters { get; }

    /// <summary>The leader whose epoch this server accepted last.</summary>
    internal long PromisedTo { get; set; }

    /// <summary>Keeps members with the wrong history out of elections.</summary>
    internal VoteFilter Votes { get; }

    internal MemberListGuard Lists { get; }

    /// <summary>Takes the next entry that is committed and persisted, in zxid order.</summary>
    public bool TryDeliver(out Zxid zxid, out ReadOnlySpan<byte> entry) => History.TryDeliver(out zxid, out entry);

    /// <summary>
    /// Whether a peer's epoch is plausible. Epochs end at 2^31, so accepting an arbitrary one could leave none for later leaders.
    /// </summary>
    internal bool IsPlausible(long sid, int epoch)
    {
        if (epoch - (long)Epochs.Accepted <= Options.MaxEpochJump)
            return true;

        Note(PeerTraceKind.ImplausibleEpoch, sid, $"it reports epoch {epoch}, but this server has accepted epoch {Epochs.Accepted}");
        return false;
    }

    /// <summary>Whether the leader must step down for a voter's higher accepted epoch. It does so once per voter and epoch.</summary>
    internal bool MustYieldTo(long sid, int accepted)
    {
        if (!Membership.CommittedQuorum.IsVoter(sid) || _yieldedEpochs.GetValueOrDefault(sid) >= accepted)
            return false;

        _yieldedEpochs[sid] = accepted;
        return true;
    }

    internal void OrderTruncation(Zxid last)
    {
        _pendingDiskOrders++;
        Outbox.Disk.Add(new DiskOrder(DiskOrderKind.Truncate, Outbox.Log.Entries.Count, last));
    }

    /// <summary>Orders the received snapshot, extended by entries, to replace the tree and the log.</summary>
    internal void OrderInstallation(Zxid zxid, LogBatch entries)
    {
        _pendingDiskOrders++;
        Outbox.Disk.Add(new DiskOrder(DiskOrderKind.InstallSnapshot, Outbox.Log.Entries.Count, zxid, Entries: entries));
    }

    internal void Append(Zxid zxid, ReadOnlySpan<byte> entry)
    {
        Outbox.Log.Add(zxid, entry);
        History.Append(zxid, entry);
    }

    /// <summary>Closes a link after its pending output.</summary>
    internal void Close(PeerLink link, LinkCloseReason reason, string? detail = null)
    {
        if (link.IsOver)
            return;

        link.Close = reason;
        Outbox.MarkDirty(link);
        PeerTraceKind kind = reason == LinkCloseReason.Violation ? PeerTraceKind.Violation : PeerTraceKind.LinkClosed;
        if (detail is not null)
            Outbox.Trace.Add(new PeerTrace(kind, link.Sid, detail, reason));
    }

    /// <summary>Closes the link of a peer that has broken the protocol.</summary>
    internal void Violation(PeerLink link, string detail)
    {
        Close(link, LinkCloseReason.Violation, detail);
        Admission.Forget(link);
        _role.Lost(link);
    }

    internal void Note(PeerTraceKind kind, long sid, string detail) => Outbox.Trace.Add(new PeerTrace(kind, sid, detail));

    internal void SetStatus(in PeerStatus status)
    {
        Status = status;
        if (status.IsEstablished)
        {
            Guard.MayDiscard = false;
            Guard.Set(HistoryTraits.RefusedLeader | HistoryTraits.KeptOut, isSet: false);
            Attempts.Establish(Now);
        }

        if (status.IsEstablished && _role is LearnerRole)
        {
            Statistics.SyncTime.Add(Now - _roleSince);
            if (status.Master is null)
                SizeLimit.Identify(status.Leader, status.LeaderIsOwn);
        }

        Events.StatusChanged(status);
    }
}
