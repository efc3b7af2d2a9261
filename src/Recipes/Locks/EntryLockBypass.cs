using System.Globalization;
using System.Reactive.Disposables;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Lets a client's semaphore waiters skip the entry lock, the mutex at which callers queue for leases. A waiter is admitted when enough
/// leases are free for it and for every waiter ahead of it. The client's waiters share one watch and the same reads.
/// </summary>
/// <remarks>
/// Admission only lets a waiter try. The position of its lease znode still decides whether it gets the lease, and a waiter that is never
/// admitted still reaches the entry lock. A stale or failed read here therefore costs only time.
/// </remarks>
internal sealed class EntryLockBypass
{
    // Reading one znode costs about as much as listing this many children.
    private const int NamesPerRead = 8;
    private const string CountSuffix = "x-";

    private readonly ICoordinationClient _client;
    private readonly ZnodePath _entryLock;
    private readonly ZnodePath _leases;
    private readonly int _maxCount;
    private readonly Channel<bool> _signal = SignalChannel.Create();

    // Guards _waiters. It is the client's dictionary that WaitAsync locks.
    private readonly object _gate;
    private readonly Dictionary<string, TaskCompletionSource> _waiters = new(StringComparer.Ordinal);

    // The entry lock's children as last listed, minus those found deleted since. New znodes always queue after the known waiters.
    private LinkedList<string> _queue = new();
    private volatile bool _isBlocked;

    private EntryLockBypass(ICoordinationClient client, ZnodePath path, int maxCount, object gate) =>
        (_client, _entryLock, _leases, _maxCount, _gate) = (client, path / "locks", path / "leases", maxCount, gate);

    /// <summary>Returns the znode name prefix (before <c>lock-</c>) that encodes how many leases a waiter needs.</summary>
    public static string NamePrefix(int count) => count == 1 ? "" : count.ToString(CultureInfo.InvariantCulture) + CountSuffix;

    /// <summary>Waits until the waiter with the given znode name may try to acquire its leases without the entry lock.</summary>
    /// <returns>False if the wait was canceled.</returns>
    public static async Task<bool> WaitAsync(
        ICoordinationClient client, ZnodePath path, int maxCount, string name, CancellationToken cancellationToken)
    {
        var admitted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Bypasses all = PerClient<Bypasses>.Of(client);
        EntryLockBypass? admission;
        bool isNew;
        lock (all)
        {
            isNew = !all.TryGetValue((path, maxCount), out admission);
            all[(path, maxCount)] = admission ??= new(client, path, maxCount, all);
            admission._waiters.Add(name, admitted);
        }

        admission.Signal();
        if (isNew)
            _ = admission.RunAsync();
        await using (cancellationToken.UnsafeRegister(static source => ((TaskCompletionSource)source!).TrySetResult(), admitted))
            await admitted.Task;

        lock (all)
        {
            admission._waiters.Remove(name);
            if (admission._waiters.Count == 0 && all.Remove((path, maxCount)))
                admission._signal.Writer.Complete();
        }

        // A canceled waiter may unblock the others, so check again. An admitted waiter's new lease triggers that check through the watch.
        if (cancellationToken.IsCancellationRequested)
            admission.Signal();
        return !cancellationToken.IsCancellationRequested;
    }

    /// <summary>Parses how many leases a waiter needs. A name without a count, as from Curator or an earlier release, means one.</summary>
    private static int CountOf(string name)
    {
        ReadOnlySpan<char> head = name.AsSpan(0, Math.Max(0, name.LastIndexOf(CountSuffix + "lock-", StringComparison.Ordinal)));
        return int.TryParse(head[(head.LastIndexOf('-') + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out int count) ? count : 1;
    }

    private void Signal()
    {
        if (!_isBlocked)
            _signal.Writer.TryWrite(true);
    }

    private void Observed(bool isBlocked)
    {
        _isBlocked = isBlocked;
        Signal();
    }

    private async Task RunAsync()
    {
        using IDisposable quiet = CoordinationDiagnostics.SuppressRootSpans();
        using var watch = new SerialDisposable();
        ZnodePath watched = ZnodePath.Root;
        while (await _signal.Reader.WaitToReadAsync() && _signal.Reader.TryRead(out _) && !_signal.Reader.Completion.IsCompleted)
        {
            try
            {
                await AdmitAsync();

                // Only clients near the front of the queue watch the leases, so that releasing a lease does not wake every client.
                if (FirstWaiter() is not { } first)
                    continue;
                ZnodePath next = first < _maxCount ? _leases : _entryLock / _queue.ElementAt(first - _maxCount);
                if (next != watched)
                    watch.Disposable = Watch(watched = next);
            }
            catch (Exception)
            {
                // Ignored: each waiter's own requests to the entry lock report or retry the same failure.
            }
        }
    }

    /// <summary>
    /// Watches the leases or an earlier waiter's znode. Admission checks pause while that znode exists, or while at most one lease is free,
    /// because the entry lock's holder will take that lease.
    /// </summary>
    private IDisposable Watch(ZnodePath path) => path == _leases
        ? _client.ObserveChildren(path).Subscribe(view => Observed(view.Current?.Names.Count >= _maxCount - 1), _ => _isBlocked = false)
        : _client.Observe(path).Subscribe(view => Observed(view.Current is not null), _ => _isBlocked = false);

    private async Task AdmitAsync()
    {
        // Read the queue before the leases, so that a waiter that acquires a lease in between is counted twice instead of missed.
        Task refreshing = RefreshQueueAsync();
        Task<IReadOnlyList<string>> leases = _client.NamesAsync(_leases, CancellationToken.None).AsTask();
        await Task.WhenAll(refreshing, leases);
        long free = _maxCount - (await leases).Count;
        lock (_gate)
        {
            foreach (string name in _queue.TakeWhile(name => (free -= CountOf(name)) >= 0))
                _waiters.GetValueOrDefault(name)?.TrySetResult();
        }
    }

    /// <summary>
    /// Updates the cached children of the entry lock. A short queue is listed again. In a long queue, only the first znodes are checked for
    /// deletion, because a full listing after every release would have quadratic cost.
    /// </summary>
    private async Task RefreshQueueAsync()
    {
        if (FirstWaiter() is not { } first || (first + (long)_maxCount) * NamesPerRead > _queue.Count)
        {
            var listing = new QueueSnapshot(await _client.NamesAsync(_entryLock, CancellationToken.None), QueueRules.Mutex());
            _queue = new(listing.InOrder().Select(static entry => entry.Name));
            return;
        }

        string[] front = [.. _queue.Take(first + _maxCount)];
        ZnodeStat?[] stats = await Task.WhenAll(front.Select(name => _client.ExistsAsync(_entryLock / name).AsTask()));
        foreach (string name in front.Where((_, i) => stats[i] is null))
            _queue.Remove(name);
    }

    /// <summary>Returns the position of the client's first waiter that is not admitted yet, or null if the queue has none.</summary>
    private int? FirstWaiter()
    {
        lock (_gate)
        {
            foreach ((int index, string name) in _queue.Index())
            {
                if (_waiters.GetValueOrDefault(name) is { Task.IsCompleted: false })
                    return index;
            }

            return null;
        }
    }

    /// <summary>Lock it to use it.</summary>
    private sealed class Bypasses : Dictionary<(ZnodePath Path, int MaxCount), EntryLockBypass>;
}
