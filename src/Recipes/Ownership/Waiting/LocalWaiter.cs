using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>
/// A contender's entry in a <see cref="LocalQueue"/>. The client's later contenders of the same kind wait in memory until the entry is
/// removed. That normally happens when the contender's znode is deleted, but a reader's entry is removed as soon as no writer is ahead.
/// </summary>
internal sealed class LocalWaiter
{
    // Up to this many of a client's readers list the lock's children in the same round trip as their create, so that a free read lock takes
    // one round trip. Additional readers share one listing.
    private const int MaxReadersListing = 64;

    private readonly LinkedListNode<LocalWaiter> _node;
    private TaskCompletionSource? _signal;
    private volatile Task<bool>? _exists;
    private bool _mayDowngrade;
    private bool _hasLeft;

    public LocalWaiter(LocalQueue queue, int othersPresent)
    {
        _node = new(this);
        Queue = queue;
        ListsOnEntry = othersPresent < (queue.Kind.BlocksItself ? 1 : MaxReadersListing);
    }

    public LocalQueue Queue { get; }

    /// <summary>Whether to list the lock's children in the same round trip that creates the contender's znode.</summary>
    public bool ListsOnEntry { get; }

    public Contender? Contender { get; private set; }

    /// <summary>
    /// The value of the queue's logical clock when the znode's create returned. Listings with a higher stamp include the znode.
    /// </summary>
    public long JoinedAt { get; private set; }

    /// <summary>How many of the queue's waiters had timed out when this one joined. The queue's lock guards it.</summary>
    public long EarlierTimeouts { get; set; }

    /// <summary>Whether the waiter was allowed to stay after its timeout. The queue's lock guards it.</summary>
    public bool IsInOvertime { get; set; }

    /// <summary>Whether the waiter is about to leave because its timeout has elapsed. The queue's lock guards it.</summary>
    public bool HasTimedOut { get; set; }

    /// <summary>Whether the holder has attempted a downgrade, in which case a reader's znode may have the same sequence number.</summary>
    public bool MayDowngrade => Volatile.Read(ref _mayDowngrade);

    /// <summary>The nearest earlier contender in the local queue, or null.</summary>
    public Contender? Predecessor => Queue.PredecessorOf(_node);

    public void Join(Contender contender)
    {
        Contender = contender;
        JoinedAt = Queue.Add(_node, contender.Czxid);
    }

    public TimeSpan? RequestOvertime(TimeSpan timeout, TimeSpan elapsed) => Queue.RequestOvertime(this, timeout, elapsed);

    /// <summary>Asks the server whether the contender's znode exists. Callers share a read that is in flight.</summary>
    public Task<bool> ExistsAsync(ICoordinationClient client)
    {
        if (_exists is { IsCompleted: false } pending)
            return pending;

        Task<bool> read = _exists = ReadAsync(Contender!);
        _ = ObserveAsync(read);
        return read;

        // The read can fail after all of its callers have stopped waiting.
        static async Task ObserveAsync(Task task) => await task.ConfigureAwait(RetryRules.NoThrow);

        async Task<bool> ReadAsync(Contender contender) =>
            (await client.ExistsAsync(contender.Path, CancellationToken.None))?.Czxid == contender.Czxid;
    }

    /// <summary>Waits until no predecessor is left or a token is canceled, and never fails.</summary>
    public async Task WaitAsync(CancellationToken elapsed, CancellationToken cancellationToken)
    {
        var signal = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        // Full fence: either the predecessor sees the signal, or this waiter sees that the predecessor has left.
        Interlocked.Exchange(ref _signal, signal);
        if (Predecessor is null)
            return;

        CancellationTokenRegistration onElapsed = elapsed.UnsafeRegister(Wake, this);
        CancellationTokenRegistration onCanceled = cancellationToken.UnsafeRegister(Wake, this);
        await signal.Task;
        onElapsed.Unregister();
        onCanceled.Unregister();
    }

    /// <summary>
    /// Records that nothing blocks this contender. A reader also leaves the local queue, so that the next reader can proceed.
    /// </summary>
    public void ReachedFront()
    {
        if (!Contender!.Name.SequenceEqual(Queue.First))
            Queue.First = Contender.Path.Name;
        if (!Queue.Kind.BlocksItself)
            Leave();
    }

    /// <summary>
    /// Sets <see cref="MayDowngrade"/>. Call it before the downgrade verifies that the lock is held. A concurrent release then either sees
    /// the flag or makes that check fail.
    /// </summary>
    public void BeginDowngrade() => Interlocked.Exchange(ref _mayDowngrade, true);

    /// <summary>Leaves the local queue. Further calls do nothing.</summary>
    public void Leave()
    {
        if (!Interlocked.Exchange(ref _hasLeft, true) && Queue.Remove(_node) is { } next)
            Wake(next);
    }

    private static void Wake(object? waiter) => Volatile.Read(ref ((LocalWaiter)waiter!)._signal)?.TrySetResult();
}
