using Coordination.Server.Operations;
using Coordination.Server.Sessions;
using Coordination.Server.Watches;

namespace Coordination.Server.Replication;

/// <summary>The replica's settings. The host has already validated them.</summary>
internal sealed record ReplicaOptions
{
    /// <summary>The granularity of session deadlines, in milliseconds.</summary>
    public int TickMilliseconds { get; init; } = 3000;

    /// <summary>The shortest session timeout; -1 for two ticks.</summary>
    public int MinSessionTimeoutMilliseconds { get; init; } = -1;

    /// <summary>The longest session timeout; -1 for twenty ticks.</summary>
    public int MaxSessionTimeoutMilliseconds { get; init; } = -1;

    /// <summary>The top byte of session ids; 1 for a standalone server.</summary>
    public byte ServerId { get; init; } = 1;

    /// <summary>
    /// The time from which session ids are derived, in milliseconds. It should increase at each start to keep ids unique.
    /// </summary>
    public long SessionIdSeedMilliseconds { get; init; }

    /// <summary>The interval between scans for empty containers; 0 disables them.</summary>
    public int ContainerCheckIntervalMilliseconds { get; init; } = 60_000;

    /// <summary>The maximum number of containers deleted per minute; <see cref="int.MaxValue"/> for no limit.</summary>
    public int ContainerMaxPerMinute { get; init; } = int.MaxValue;

    /// <summary>Whether the container settings let the server delete the parents of locks as fast as clients create them.</summary>
    public bool DeletesIdleParents => ContainerCheckIntervalMilliseconds > 0 && ContainerMaxPerMinute == int.MaxValue;

    /// <summary>How long a container that never had a child is kept; 0 for no limit.</summary>
    public long ContainerMaxNeverUsedMilliseconds { get; init; }

    public WriteRules Rules { get; init; } = new();

    /// <summary>Whether transactions carry the digest of the tree.</summary>
    public bool WriteDigests { get; init; } = true;

    /// <summary>The maximum size of a string or buffer in a request, and of a whole log entry.</summary>
    public int MaxBufferBytes { get; init; } = 2 * 0xfffff;

    /// <summary>
    /// The limit for one connection's unsent output. A read whose response would exceed it is rejected. Small responses and events bypass
    /// this check, so the limit must stay well below the largest possible buffer.
    /// </summary>
    public long MaxOutputBytes { get; init; } = 1 << 30;

    /// <summary>The limit for the one list of children that may exceed <see cref="MaxOutputBytes"/>. See <see cref="ResponseMemory"/>.</summary>
    public long MaxListingBytes { get; init; }

    /// <summary>
    /// The limit for the unsent output of a connection with queued reads. Above it, the connection is closed. The server cannot postpone
    /// those reads until the client catches up, because that would delay other clients' writes. The runtime stops reading requests much
    /// earlier (see <see cref="ClientLink.WaitingResponseBytes"/>), so the limit is reached only if other clients enlarge the znodes read.
    /// </summary>
    public int MaxQueuedOutputBytes { get; init; } = 256 << 20;

    /// <summary>The limit for client output in one event loop iteration. Above it, committed transactions wait for the next one.</summary>
    public long MaxIterationOutputBytes { get; init; } = 64 << 20;

    /// <summary>
    /// The limit for the total size of one transaction's watch events, over all clients. Once it is reached, a client that is due another
    /// event is disconnected, and receives the missed events when it reconnects.
    /// </summary>
    public long MaxEventBytes { get; init; } = 512 << 20;

    /// <summary>
    /// The limit for <see cref="Tree.DataTree.MemoryBytes"/>. A leader or standalone server rejects writes that would exceed it.
    /// </summary>
    public long MaxTreeBytes { get; init; } = long.MaxValue;

    /// <summary>How far small ephemeral znodes and containers may exceed <see cref="MaxTreeBytes"/>.</summary>
    public long TreeReserveBytes { get; init; }

    /// <summary>The limit for the total size of a session's ephemeral paths, which must fit into its closeSession transaction.</summary>
    public long MaxEphemeralBytes { get; init; } = 0xfffff;

    /// <summary>The limit for the sum of <see cref="Identities.ExcessBytes"/> over all connections.</summary>
    public long MaxIdentityBytes { get; init; } = long.MaxValue;

    public WatchLimits Watches { get; init; } = new(PerWatcher: 100_000, Total: 10_000_000);

    /// <summary>Requests that take at least this long are reported in <see cref="ReplicaOutbox.SlowRequests"/>.</summary>
    public long SlowRequestMilliseconds { get; init; } = long.MaxValue;

    /// <summary>Whether writes are reported in <see cref="ReplicaOutbox.Audit"/>.</summary>
    public bool Audits { get; init; }

    public AccessRules Access { get; init; } = AccessRules.Default;

    /// <summary>
    /// For tests: whether the server stops if its tree does not match a transaction's digest. If false, the server keeps running, and the
    /// leader compares the members' trees.
    /// </summary>
    public bool StopOnDigestMismatch { get; init; }

    /// <summary>The ensemble identity that this member proposes if it leads an ensemble without one; null to propose none.</summary>
    public Guid? NewEnsembleId { get; init; }

    /// <summary>Whether a new session is local to the member that opens it.</summary>
    public bool LocalSessions { get; init; }

    /// <summary>Whether a local session becomes global when it creates an ephemeral znode. Otherwise that create fails.</summary>
    public bool UpgradesLocalSessions { get; init; }

    /// <summary>Whether a member without a leader serves clients that accept read-only mode.</summary>
    public bool ReadOnlyMode { get; init; }

    /// <summary>Whether the leader accepts clients.</summary>
    public bool LeaderServes { get; init; } = true;

    public SessionPasswords Passwords { get; init; } = SessionPasswords.ApacheCompatible;

    /// <summary>
    /// Whether a session id encodes the time at which the session was opened, instead of the server's start time. Members can receive the
    /// secret for session passwords at different times, and use the time in an id to tell whether that session is older than the secret.
    /// </summary>
    public bool SessionIdsFollowClock { get; init; }

    public int EffectiveMinSessionTimeout => MinSessionTimeoutMilliseconds < 0 ? 2 * TickMilliseconds : MinSessionTimeoutMilliseconds;

    public int EffectiveMaxSessionTimeout => MaxSessionTimeoutMilliseconds < 0 ? 20 * TickMilliseconds : MaxSessionTimeoutMilliseconds;
}
