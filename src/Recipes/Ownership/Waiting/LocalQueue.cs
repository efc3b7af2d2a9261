using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// One client's contenders of one kind at one path, in creation order. Only the first reads or watches znodes, and the others wait in
/// memory. This queue decides only when a waiter reads from the server, and never which waiter holds the lock.
/// </summary>
internal sealed class LocalQueue(LocalQueues owner, ZnodePath path, ContenderKind kind)
{
    // Also the lock for the queue's state. Every lock name has a queue, so a separate object would add to the cost of each.
    private readonly LinkedList<LocalWaiter> _waiters = new();
    private RushPlan? _rush;
    private SharedListing? _listing;
    private TaskCompletionSource? _listed;
    private Task<int?>? _check;
    private int _listings;
    private long _clock;
    private volatile int _users;
    private volatile string? _first;

    public ZnodePath Path => path;

    public ContenderKind Kind => kind;

    /// <summary>
    /// The number of callers in this queue, including those still creating their znode. Set by <see cref="LocalQueues"/>.
    /// </summary>
    public int Users { get => _users; set => _users = value; }

    /// <summary>The number of callers whose znode exists.</summary>
    public int Joined
    {
        get
        {
            lock (_waiters)
                return _waiters.Count;
        }
    }

    public LocalWaiter? Head
    {
        get
        {
            lock (_waiters)
                return _waiters.First?.Value;
        }
    }

    /// <summary>Whether several callers use the queue, in which case a listing of the znodes is cached for the others.</summary>
    public bool IsShared => Users > 1;

    /// <summary>Whether the queue is long and many more callers are entering it. Each further write then delays the handovers.</summary>
    public bool IsFlooded => Joined is > 64 and int joined && Users - joined > 8;

    /// <summary>The name of the contender that was last seen at the front. It is used only for traces and logs.</summary>
    public string? First { get => _first; set => _first = value; }

    /// <summary>Adds a waiter whose znode exists, and returns its <see cref="LocalWaiter.JoinedAt"/>.</summary>
    public long Add(LinkedListNode<LocalWaiter> node, long czxid)
    {
        lock (_waiters)
        {
            // Insert in czxid order, because the continuations of create responses can run out of order.
            LinkedListNode<LocalWaiter>? before = _waiters.Last;
            while (before is not null && before.Value.Contender!.Czxid > czxid)
                before = before.Previous;
            if (before is null)
                _waiters.AddFirst(node);
            else
                _waiters.AddAfter(before, node);
            _rush?.Joined(node.Value);
            return ++_clock;
        }
    }

    /// <summary>Removes a waiter, and returns its successor if that is now first.</summary>
    public LocalWaiter? Remove(LinkedListNode<LocalWaiter> node)
    {
        LocalWaiter? next = null;
        lock (_waiters)
        {
            if (node.List is not null)
            {
                next = node.Previous is null ? node.Next?.Value : null;
                _waiters.Remove(node);
                _rush?.Left(node.Value);
                if (!node.Value.MayDowngrade)
                    _listing?.NeverDowngrades(node.Value.Contender!);
            }
        }

        owner.Exit(this);
        return next;
    }

    /// <inheritdoc cref="RushPlan.RequestOvertime"/>
    public TimeSpan? RequestOvertime(LocalWaiter waiter, TimeSpan timeout, TimeSpan elapsed)
    {
        lock (_waiters)
            return (_rush ??= new(_waiters)).RequestOvertime(waiter, timeout, elapsed);
    }

    /// <summary>Returns the readers' check that is in flight. If there is none, the given check takes that role.</summary>
    /// <param name="check">Its result is the sequence number up to which it has updated the cached listing, or null if it failed.</param>
    public Task<int?> ShareCheck(Task<int?> check)
    {
        lock (_waiters)
            return _check is { IsCompleted: false } ? _check : _check = check;
    }

    /// <summary>Finds the nearest blocker before a sequence number. Returns false if the cached listing is older than the waiter.</summary>
    public bool TryFindBlocker(LocalWaiter waiter, int sequence, out string? blocker)
    {
        lock (_waiters)
        {
            blocker = _listing?.NearestBefore(sequence);
            return _listing?.Stamp > waiter.JoinedAt;
        }
    }

    public Contender? PredecessorOf(LinkedListNode<LocalWaiter> node)
    {
        lock (_waiters)
            return node.Previous?.Value.Contender;
    }

    /// <summary>
    /// Returns a task that completes when a pending getChildren request ends, so that the waiter can share its result. The task is already
    /// complete if no request is pending or the cached listing was requested after the waiter joined.
    /// </summary>
    public Task PendingListingFor(LocalWaiter waiter)
    {
        lock (_waiters)
        {
            return _listings == 0 || _listing?.Stamp > waiter.JoinedAt
                ? Task.CompletedTask
                : (_listed ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>
    /// Returns the indexes of the znodes that block a waiter in the cached listing, or null if it must list the queue again.
    /// </summary>
    public (SharedListing Listing, List<int> Blockers)? BlockersOf(LocalWaiter waiter)
    {
        lock (_waiters)
            return _listing?.Stamp > waiter.JoinedAt && _listing.Ahead(waiter.Contender!.Sequence) is { } ahead ? (_listing, ahead) : null;
    }

    /// <inheritdoc cref="SharedListing.TryRemove"/>
    public bool TryRemove(SharedListing listing, int index)
    {
        lock (_waiters)
            return listing.TryRemove(index);
    }

    /// <summary>Records that a listing is in flight and returns its logical timestamp. Call <see cref="EndListing"/> afterward.</summary>
    public long BeginListing()
    {
        lock (_waiters)
        {
            _listings++;
            return ++_clock;
        }
    }

    public void Share(SharedListing? listing)
    {
        lock (_waiters)
        {
            if (listing?.Stamp > (_listing?.Stamp ?? 0))
                _listing = listing;
        }
    }

    public void EndListing()
    {
        lock (_waiters)
        {
            _listings--;
            _listed?.SetResult();
            _listed = null;
        }
    }
}
