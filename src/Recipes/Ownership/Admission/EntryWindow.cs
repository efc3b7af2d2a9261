using System.Diagnostics.CodeAnalysis;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Limits how many of one client's new acquisitions are creating their znode. The others wait here, in call order. If a backlog waited in
/// the session, every release would queue behind it, and the unreleased znodes would exceed the server's limit for a session.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "No wait handle is created.")]
internal sealed class EntryWindow
{
    /// <summary>The most bytes of contenders' paths in flight. That is about 3,000 locks, and an eighth of what a server allows a session.</summary>
    public const int MaxBytes = 256 << 10;

    /// <summary>The most creates in flight for one lock, or for several busy ones. After a lost connection, each lists its lock's whole queue.</summary>
    public const int MaxPerLock = 512;
    private const int BusyFrom = 32;

    /// <summary>The allowance for a contender's name.</summary>
    private const int NameBytes = 64;

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _freed = new(0);

    /// <summary>The calls in flight by the hash of their path. Locks that collide share a limit.</summary>
    private readonly int[] _calls = new int[256];

    /// <summary>Held by the first waiting caller until its request is queued, so that the thread pool cannot reorder the callers.</summary>
    private readonly SemaphoreSlim _first = new(1);

    /// <summary>When a waiting caller last found the client connected. <see cref="_first"/> guards it.</summary>
    private long _connectedAt;

    private int _usedBytes;
    private int _busyCalls;

    public static int BytesOf(ZnodePath path) => Encoding.UTF8.GetByteCount(path.Value) + NameBytes;

    /// <summary>Waits for the caller's turn, or returns null if <paramref name="elapsed"/> is canceled first.</summary>
    /// <exception cref="ConnectionUnavailableException">The client was disconnected for the operation timeout.</exception>
    public async ValueTask<Slot?> TakeAsync(RecipeContext context, ZnodePath path, CancellationToken elapsed, CancellationToken cancellationToken)
    {
        if (_first.CurrentCount == 1 && TryTake(path))
            return new() { Window = this, Path = path };

        long began = context.Time.GetTimestamp();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(elapsed, cancellationToken);
        var slot = new Slot();
        try
        {
            await _first.WaitAsync(either.Token);
            slot.First = _first;
            while (!TryTake(path))
                await _freed.WaitAsync(either.Token);
            (slot.Window, slot.Path) = (this, path);
            if (context.Client.ConnectionProblem is not null)
                await WaitForServerAsync(context, path, Math.Max(began, _connectedAt), either.Token);
            _connectedAt = context.Time.GetTimestamp();
            return slot;
        }
        catch (Exception e)
        {
            slot.Dispose();
            if (e is OperationCanceledException && elapsed.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
                return null;
            throw;
        }
    }

    /// <summary>Waits out an outage for the rest of the call's operation timeout, so that the waiting callers do not time out in turn.</summary>
    private static async Task WaitForServerAsync(RecipeContext context, ZnodePath path, long began, CancellationToken cancellationToken)
    {
        TimeSpan left = context.Client.OperationTimeout - context.Time.GetElapsedTime(began);
        using var timer = new CancellationTokenSource(left > TimeSpan.Zero ? left : TimeSpan.Zero, context.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellationToken);
        try
        {
            await context.Client.ExistsAsync(path, either.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new ConnectionUnavailableException(
                $"Cannot acquire {path} because no connection was available. {context.Client.ConnectionProblem}", path);
        }
    }

    /// <summary>Takes room for a call. One call always fits.</summary>
    private bool TryTake(ZnodePath path)
    {
        lock (_gate)
        {
            if (_usedBytes > 0 && (_usedBytes + BytesOf(path) > MaxBytes || (CallsOf(path) >= BusyFrom && _busyCalls == MaxPerLock - BusyFrom)))
                return false;

            _usedBytes += BytesOf(path);
            _busyCalls += CallsOf(path)++ >= BusyFrom ? 1 : 0;
            return true;
        }
    }

    private void Free(ZnodePath path)
    {
        lock (_gate)
        {
            _usedBytes -= BytesOf(path);
            _busyCalls -= --CallsOf(path) >= BusyFrom ? 1 : 0;
            if (_freed.CurrentCount == 0)
                _freed.Release();
        }
    }

    private ref int CallsOf(ZnodePath path) => ref _calls[path.GetHashCode() & (_calls.Length - 1)];

    /// <summary>What one caller has taken. Dispose it once, when the caller's create has ended.</summary>
    internal sealed class Slot : IDisposable
    {
        public SemaphoreSlim? First { get; set; }

        public EntryWindow? Window { get; set; }

        public ZnodePath Path { get; set; }

        /// <summary>Lets the next caller proceed, because this caller's request is queued in the session.</summary>
        public void Sent()
        {
            First?.Release();
            First = null;
        }

        public void Dispose()
        {
            Window?.Free(Path);
            Sent();
        }
    }
}
