using Coordination.Server.Consensus;

namespace Coordination.Server.Replication;

/// <summary>
/// Divides a memory limit between the tree, clients and buffers. The tree gets only a third, because snapshots can double its memory: a learner
/// loads the leader's tree next to its own, and a snapshot in progress keeps the old value of each changed znode. Each buffer gets only a
/// small fraction, because a buffer can take several times the size of its content while it grows by doubling.
/// </summary>
/// <param name="Limit">The memory limit in bytes; <see cref="long.MaxValue"/> for none.</param>
/// <param name="MaxRequest">The largest request in bytes. Every buffer limit is at least this large.</param>
internal sealed record MemoryBudget(long Limit, int MaxRequest)
{
    /// <summary>The memory that a busy member needs besides the tree while it loads a snapshot. It does not scale with the limit.</summary>
    private const long FixedBytes = 64 << 20;

    /// <summary>No server runs in less memory, so a lower limit does not reduce the number of connections and watches further.</summary>
    private const long SmallestHeap = 128 << 20;

    public long TreeBytes => Limit == long.MaxValue ? Limit : Math.Max((Limit - FixedBytes) / 3, Limit / 8);

    /// <summary>How far the znodes of locks, elections and service registrations may exceed <see cref="TreeBytes"/>.</summary>
    public long ReserveBytes => Limit == long.MaxValue ? 0 : Math.Max(TreeBytes / 32, 256 << 10);

    /// <summary>The limit for <see cref="Replica.BytesInFlight"/>. It is per member, so the leader may hold a multiple of it.</summary>
    public long InFlightBytes => Math.Min(Unit / 2, 128 << 20);

    /// <summary>The limit for large requests that have partly arrived, over all connections.</summary>
    public long ReceivingBytes => 2 * Unit;

    /// <summary>The limit for responses and events that clients have not read, over all connections.</summary>
    public long UnreadBytes => 12 * Unit;

    /// <summary>The limit for the responses of one event loop iteration, and for the responses to one connection's queued reads.</summary>
    public long BurstBytes => Unit;

    /// <summary>The limit for connections and watches together: two thirds of what two trees leave. The buffers get the rest.</summary>
    public long ClientBytes => Limit == long.MaxValue ? Limit : (Heap - (2 * TreeBytes)) / 3 * 2;

    /// <summary>
    /// The memory outside the heap that is free for TLS. A container has a third more than the heap, because .NET takes 75% of it. The
    /// runtime needs a fixed part of that third, and a third of the rest is a margin for garbage on the heap.
    /// </summary>
    public long SpareNativeBytes => (Heap - SmallestHeap) / 9 * 2;

    /// <summary>How many connections get full-size buffers, which take up to 32 KiB more than small ones.</summary>
    public int FullBuffers => Lower(int.MaxValue, 2 * Unit / (32 << 10));

    /// <summary>Whether a server can run within the limit. If not, the limit is no evidence of the memory that the server has.</summary>
    public bool CanHoldServer => Limit > FixedBytes;

    /// <summary>How many connections may wait for the start of their TLS handshake. Each needs up to 8 KiB.</summary>
    public int WaitingHandshakes => Lower(int.MaxValue, Heap / 32 / (8 << 10));

    private long Heap => Math.Max(Limit, SmallestHeap);

    private long Unit => Math.Max(Limit / 64, 2L * MaxRequest);

    /// <summary>Returns the limit for unread responses that the rest of the memory allows. The shares do not all fit at their largest.</summary>
    /// <param name="treeBytes">The size of the tree.</param>
    /// <param name="clientBytes">The memory of watches and connections.</param>
    public long UnreadBytesBeside(long treeBytes, long clientBytes)
    {
        long treeWithOldValues = 2 * treeBytes;
        long otherBuffers = 12 * Unit;
        long free = Heap - treeWithOldValues - otherBuffers - clientBytes;

        // A buffer can be twice as large as its content.
        return Math.Max(free / 2, 2 * Unit);
    }

    public static int Lower(int limit, long part) => (int)Math.Min(limit, part);

    /// <summary>Returns the options with this budget's limits for the tree, watches, identities and responses.</summary>
    public ReplicaOptions Apply(ReplicaOptions options) => options with
    {
        MaxTreeBytes = TreeBytes,
        Watches = options.Watches with { Bytes = ClientBytes },
        MaxIdentityBytes = Unit,
        MaxOutputBytes = Math.Min(options.MaxOutputBytes, 8 * Unit),
        MaxListingBytes = Math.Min(options.MaxOutputBytes, TreeBytes),
        MaxQueuedOutputBytes = Lower(options.MaxQueuedOutputBytes, 8 * Unit),
        MaxEventBytes = Math.Min(options.MaxEventBytes, 8 * Unit),
        MaxIterationOutputBytes = Math.Min(options.MaxIterationOutputBytes, BurstBytes),
    };

    /// <summary>
    /// Returns the options with this budget's limits for data that is buffered for other members. <see cref="ReplicationLag"/> derives its
    /// own limit from <see cref="ZabOptions.MaxBacklogBytes"/>.
    /// </summary>
    public ZabOptions Apply(ZabOptions options) => options with
    {
        MaxBacklogBytes = Lower(1 << 30, 8 * Unit),
        MaxHistoryBytes = Lower(options.MaxHistoryBytes, Unit),
        MaxObserversBytes = Math.Min(options.MaxObserversBytes, Unit),
        MaxHeldBytes = Lower(options.MaxHeldBytes, 4 * Unit),
    };
}
