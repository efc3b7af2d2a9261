namespace Coordination.Server.Consensus;

/// <summary>Validated settings of one member. Times are in milliseconds.</summary>
internal sealed record ZabOptions
{
    public const int DefaultHistoryBytes = 8 << 20;

    /// <summary>A timeout of thousands of years, which can be added to a time without overflow.</summary>
    private const long Unlimited = 1L << 50;

    public required long Sid { get; init; }

    public int Tick { get; init; } = 2000;

    /// <summary>The timeout in ticks for connecting, and for each step of discovery and synchronization.</summary>
    public int InitLimit { get; init; } = 10;

    /// <summary>The number of ticks without a packet after which a link is closed.</summary>
    public int SyncLimit { get; init; } = 5;

    /// <summary>
    /// How long a leader that sends heartbeats can be silent before its learners elect another one. 0 turns heartbeats off.
    /// </summary>
    public int HeartbeatTimeout { get; init; }

    /// <summary>
    /// How long a candidate may go without notifications from a quorum before it lets another member win. An election winner has the same
    /// time for each stage of discovery and synchronization. 0 turns off both limits, and also the delay after failed attempts to follow a
    /// leader.
    /// </summary>
    public int ElectionTimeout { get; init; }

    /// <summary>
    /// Whether the timeouts for synchronized peers are off, so that a peer is lost only when its connection closes. A server with a manual
    /// clock sets this, so that a busy machine cannot cause an election.
    /// </summary>
    public bool WaitsForSilentPeers { get; init; }

    /// <summary>Whether this server is an observer regardless of the member list.</summary>
    public bool IsObserver { get; init; }

    /// <summary>The first interval for resending votes. It doubles after each attempt.</summary>
    public int MinNotificationInterval { get; init; } = 200;

    /// <summary>The longest interval for resending votes.</summary>
    public int MaxNotificationInterval { get; init; } = 60_000;

    /// <summary>The protocol version that this server announces. Tests set Apache's version to be treated as an Apache server.</summary>
    public int ProtocolVersion { get; init; } = Coordination.Protocol.LearnerInfo.QueueEntryVersion;

    /// <summary>Whether observers receive commits from followers instead of the leader (<c>observerMasterPort</c>).</summary>
    public bool HasObserverMasters { get; init; }

    /// <summary>The maximum number of observers per observer master.</summary>
    public int MaxObservers { get; init; } = 256;

    /// <summary>Whether the member list is replicated. Otherwise the local list applies, with version 0.</summary>
    public bool ReconfigEnabled { get; init; }

    /// <summary>
    /// Whether the member list is kept in the data directory, so that the configured list applies only until one has been stored
    /// (<c>coordination.membersInDataDir</c>).
    /// </summary>
    public bool StoresMembers { get; init; }

    /// <summary>Whether every peer must authenticate, so that a member list from an election is not from a stranger.</summary>
    public bool AuthenticatesPeers { get; init; }

    /// <summary>How many bytes of already applied log entries stay in memory for synchronizing learners.</summary>
    public int MaxHistoryBytes { get; init; } = DefaultHistoryBytes;

    /// <summary>The send backlog at which a link is closed.</summary>
    public int MaxBacklogBytes { get; init; } = 256 << 20;

    /// <summary>
    /// The limit on the total backlog of all non-voting learners. Above it, the learner with the largest backlog is disconnected. A new
    /// non-voting learner is synchronized only while the total is below half of the limit.
    /// </summary>
    public long MaxObserversBytes { get; init; } = 256 << 20;

    /// <summary>
    /// The limit on a learner's requests that are held back until its <c>sync</c> is answered. Above it, the learner is disconnected.
    /// </summary>
    public int MaxHeldBytes { get; init; } = 64 << 20;

    /// <summary>
    /// How many bytes the leader may still write after the connected members with free disk space stop forming a quorum, in case a missing
    /// member is only restarting. These writes use up the reserved space on nearly full disks. The allowance is renewed when such a disk
    /// has free space again.
    /// </summary>
    public int MaxBytesOfReserve { get; init; } = 16 << 20;

    /// <summary>The zxid counter at which the leader gracefully starts a new epoch, well before an overflow.</summary>
    public uint CounterLimit { get; init; } = 0xFFF0_0000;

    /// <summary>A peer is rejected if its epoch exceeds this server's accepted epoch by more than this.</summary>
    public int MaxEpochJump { get; init; } = 1 << 20;

    /// <summary>
    /// Whether writes may have to stay within Apache's default size limit (see <see cref="ApacheSizeLimit"/>). True if
    /// <c>jute.maxbuffer</c> was raised somewhere that Apache does not read, such as <c>zoo.cfg</c>.
    /// </summary>
    public bool LimitsSizeForApache { get; init; }

    /// <summary>Whether every learner gets a snapshot (Apache's <c>forceSnapshotSync</c>, for tests).</summary>
    public bool ForceSnapshot { get; init; }

    /// <summary>The directory of the transaction log, for messages.</summary>
    public string LogDirectory { get; init; } = "";

    public long InitMilliseconds => (long)Tick * InitLimit;

    public long SyncMilliseconds => (long)Tick * SyncLimit;

    /// <summary>How long to wait for a response from a synchronized peer, or for a write to the leader's own disk.</summary>
    public long SilenceMilliseconds => WaitsForSilentPeers ? Unlimited : SyncMilliseconds;

    /// <summary>The minimum time that the next leader gets to catch up during a leadership transfer, while proposals are paused.</summary>
    public long CatchUpMilliseconds => WaitsForSilentPeers ? Unlimited : Tick;
}
