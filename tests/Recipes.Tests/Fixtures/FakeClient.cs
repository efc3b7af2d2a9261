using System.Collections.Concurrent;
using System.Reactive.Disposables;
using System.Reactive.Linq;
using System.Reactive.Subjects;
using System.Runtime.CompilerServices;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>An in-memory client of a <see cref="FakeTree"/>, with a hook before and after every operation.</summary>
internal sealed class FakeClient : ICoordinationClient
{
    private readonly FakeTree _tree;
    private readonly BehaviorSubject<SessionChange> _changes;
    private readonly TaskCompletionSource _closing = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationTokenSource _lost = new();
    private Task _lastListing = Task.CompletedTask;
    private int _holds;
    private volatile bool _closed;

    public FakeClient(FakeTree tree)
    {
        _tree = tree;
        Session = NewSession();
        _changes = new(new(SessionState.Connected, Session));
    }

    /// <summary>
    /// The operation timeout. It is long because recipes measure it on their own clock, which is the system clock in most tests.
    /// </summary>
    public TimeSpan OperationTimeout => Hang.Limit;

    public int MaxReplySize { get; } = new CoordinationOptions().MaxReplySize;

    public int MaxRequestSize => int.MaxValue;

    public SharedServices? SharedServices => null;

    public string? ConnectionProblem { get; set; }

    /// <summary>Runs before an operation takes effect, and receives the operation's name and path.</summary>
    public Func<string, ZnodePath, CancellationToken, Task>? Before { get; set; }

    /// <summary>Runs between a write's effect and its reply.</summary>
    public Func<string, ZnodePath, CancellationToken, Task>? After { get; set; }

    /// <summary>Runs before a guaranteed delete (one that is retried until it succeeds), instead of <see cref="Before"/>.</summary>
    public Func<Task>? BeforeGuaranteedDelete { get; set; }

    /// <summary>A deleted znode that <see cref="ExistsAsync"/> still returns, as a lagging server would.</summary>
    public Znode? Late { get; set; }

    /// <summary>Runs after a watch stream has delivered a view to its subscriber, and receives that view.</summary>
    public Action<object>? Shown { get; set; }

    /// <summary>A task that simulates an outage: guaranteed (automatically retried) deletes stay pending until it completes.</summary>
    public Task Outage { get; set; } = Task.CompletedTask;

    /// <summary>Whether the server's disk is full. If true, a guaranteed delete throws but keeps retrying in the background.</summary>
    public bool IsFull { get; set; }

    /// <summary>Whether operations throw an access error. If true, open watch streams also fail at the next change.</summary>
    public bool IsDenied { get; set; }

    /// <summary>A path whose children are reported only when they change. Other watches fire after every change in the tree.</summary>
    public string? ExactlyWatchedPath { get; set; }

    /// <summary>Weak references to every child list that this client returned, for tests of memory retention.</summary>
    public ConcurrentQueue<WeakReference> Lists { get; } = new();

    /// <summary>Whether a create honors <c>ListSiblings</c>. If false, the recipe has to list the children in a separate call.</summary>
    public bool ListsSiblings { get; set; }

    /// <summary>The freshness that <c>Observe</c> reports in its views.</summary>
    public Freshness Freshness { get; set; }

    /// <summary>The number of <see cref="HoldSession"/> calls whose result has not been disposed yet.</summary>
    public int Holds => Volatile.Read(ref _holds);

    public SessionInfo Session { get; private set; }

    public IObservable<SessionChange> SessionChanges => _changes;

    /// <summary>Expires the session on the server and notifies the client.</summary>
    public void ExpireSession()
    {
        EndSessionOnServer();
        NoticeLoss();
    }

    /// <summary>Expires the session on the server without notifying the client.</summary>
    public void EndSessionOnServer() => _tree.End(Session.Id);

    /// <summary>Reports the session as lost, as if the client's session deadline had passed, and starts a new session.</summary>
    public void NoticeLoss()
    {
        SessionInfo old = Session;
        CancellationTokenSource lost = _lost;
        _lost = new();
        Session = NewSession();
        lost.Cancel();
        _changes.OnNext(new(SessionState.Lost, old));
        _changes.OnNext(new(SessionState.Connected, Session));
    }

    /// <summary>Reports the session as lost, and expires it on the server shortly afterwards.</summary>
    public async Task NoticeLossInTimeAsync()
    {
        long old = Session.Id;
        NoticeLoss();
        await Task.Delay(20);
        _tree.End(old);
    }

    /// <summary>Disconnects and reconnects without losing the session.</summary>
    public void Flap()
    {
        _changes.OnNext(new(SessionState.Suspended, Session));
        _changes.OnNext(new(SessionState.Connected, Session));
    }

    public ValueTask<SessionInfo> ConnectAsync(CancellationToken cancellationToken = default) => new(Session);

    public async ValueTask<Znode> CreateAsync(ZnodePath path, ReadOnlyMemory<byte> data = default, CreateOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new();
        if (options.SurviveLostReply)
            path = path.Parent / $"_c_{NewUuid()}-{path.Name}";
        await StepAsync(Before, "create", path, cancellationToken);
        Znode znode = _tree.Create(path, data, options, Session.Id);
        try
        {
            await StepAsync(After, "create", znode.Path, cancellationToken);
        }
        catch (Exception) when (options.SurviveLostReply)
        {
            _tree.Delete(znode.Path);
            throw;
        }

        return options.ListSiblings && ListsSiblings ? znode with { Siblings = List(path.Parent) } : znode;
    }

    public async ValueTask<Znode?> TryGetAsync(ZnodePath path, CancellationToken cancellationToken = default)
    {
        await StepAsync(Before, "get", path, cancellationToken);
        return _tree.Find(path);
    }

    public async ValueTask<ZnodeStat?> ExistsAsync(ZnodePath path, CancellationToken cancellationToken = default)
    {
        await StepAsync(Before, "exists", path, cancellationToken);
        return (Late?.Path == path ? Late : _tree.Find(path))?.Stat;
    }

    public async ValueTask<ZnodeChildren> GetChildrenAsync(ZnodePath path, CancellationToken cancellationToken = default)
    {
        // Complete listings in request order, as a server does. A semaphore relies on this when it has two listings in flight.
        var listed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task earlier = Interlocked.Exchange(ref _lastListing, listed.Task);
        try
        {
            await StepAsync(Before, "children", path, cancellationToken);
            await earlier.WaitAsync(cancellationToken);
            return List(path);
        }
        finally
        {
            listed.SetResult();
        }
    }

    public async ValueTask<ZnodeStat> SetAsync(ZnodePath path, ReadOnlyMemory<byte> data, int? expectedVersion = null, CancellationToken cancellationToken = default)
    {
        await StepAsync(Before, "set", path, cancellationToken);
        ZnodeStat stat = _tree.Set(path, data, expectedVersion);
        await StepAsync(After, "set", path, cancellationToken);
        return stat;
    }

    public async ValueTask<ZnodeStat?> TrySetAsync(ZnodePath path, ReadOnlyMemory<byte> data, int expectedVersion, CancellationToken cancellationToken = default)
    {
        try
        {
            return await SetAsync(path, data, expectedVersion, cancellationToken);
        }
        catch (VersionMismatchException)
        {
            return null;
        }
    }

    public async ValueTask<bool> DeleteAsync(ZnodePath path, int? expectedVersion = null, DeleteOptions? options = null, CancellationToken cancellationToken = default)
    {
        if (options?.Guaranteed == true)
        {
            // Remembers the czxid, so that a znode recreated in the meantime is not deleted.
            long meant = _tree.Find(path)?.Stat.Czxid ?? 0;
            Task<bool> deleting = DeleteAfterOutageAsync(path, meant);
            return IsFull ? throw DiskFullError(path) : await deleting;
        }

        await StepAsync(Before, "delete", path, cancellationToken);
        bool existed = _tree.Delete(path);
        await StepAsync(After, "delete", path, cancellationToken);
        return existed;
    }

    public async ValueTask<IReadOnlyList<Znode?>> GetManyAsync(IReadOnlyList<ZnodePath> paths, CancellationToken cancellationToken = default)
    {
        await StepAsync(Before, "get many", paths[0], cancellationToken);
        return [.. paths.Select(_tree.Find)];
    }

    public ValueTask<int> CountDescendantsAsync(ZnodePath path, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public ValueTask<IReadOnlyList<ZnodePath>> GetEphemeralsAsync(ZnodePath? root = null, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public ValueTask<IReadOnlyList<ClientInfo>> WhoAmIAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public ValueTask<ZnodeAcl> GetAclAsync(ZnodePath path, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public ValueTask<ZnodeStat> SetAclAsync(ZnodePath path, IReadOnlyList<Acl> acl, int? expectedVersion = null, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public ValueTask SyncAsync(ZnodePath path, CancellationToken cancellationToken = default) => ValueTask.CompletedTask;

    public ValueTask AuthenticateAsync(CoordinationCredential credential, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public IZnodeTransaction BeginTransaction() => new FakeTransaction(this, _tree);

    public IObservable<ZnodeView> Observe(ZnodePath path) =>
        Follow(path, () => _tree.AtOnce(() => new ZnodeView(path, _tree.Find(path), Freshness)));

    public IObservable<ChildrenView> ObserveChildren(ZnodePath path)
    {
        IObservable<ChildrenView> views = Follow(path, () =>
            new ChildrenView(path, _tree.Find(path) is { } znode ? new(path, _tree.Children(path), znode.Stat) : null, Freshness.Live));
        return string.Equals(path.Value, ExactlyWatchedPath, StringComparison.Ordinal)
            ? views.DistinctUntilChanged(static view => string.Join('/', view.Current?.Names ?? []), StringComparer.Ordinal)
            : views;
    }

    public IObservable<TreeChange> ObserveTree(ZnodePath root, TreeObserveOptions? options = null)
    {
        int depth = options?.MaxDepth ?? int.MaxValue;
        int levels = root.Value.Count(static c => c == '/');
        return Observable.Defer(() =>
        {
            Dictionary<string, Znode>? before = null;
            return Follow(root, () => _tree.Subtree(root)).SelectMany(all =>
            {
                var now = all.Where(p => p.Key.Count(static c => c == '/') - levels <= depth).ToDictionary(StringComparer.Ordinal);
                List<TreeChange> changes = Differences(before ?? new(StringComparer.Ordinal), now);
                if (before is null)
                    changes.Add(new(TreeChangeKind.Initialized, root, Before: null, After: null));
                before = now;
                return changes;
            });
        });
    }

    public IAsyncEnumerable<ZnodeView> WatchAsync(ZnodePath path, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public async IAsyncEnumerable<ChildrenView> WatchChildrenAsync(ZnodePath path, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await StepAsync(Before, "watch", path, cancellationToken);
        while (true)
        {
            Task changed = _tree.Changed;
            yield return new(path, _tree.List(path), Freshness.Live);
            await changed.WaitAsync(cancellationToken);
        }
    }

    public async IAsyncEnumerable<TreeChange> WatchTreeAsync(ZnodePath root, TreeObserveOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await Task.CompletedTask;
        yield break;
    }

    public async ValueTask WaitUntilDeletedAsync(ZnodePath path, CancellationToken cancellationToken = default)
    {
        SessionInfo session = Session;
        await StepAsync(Before, "wait", path, cancellationToken);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, session.Lost);
        while (true)
        {
            Task changed = _tree.Changed;
            if (session.Lost.IsCancellationRequested)
                throw new SessionLostException("The session has ended.", path);
            if (_tree.Find(path) is null)
                return;
            await changed.WaitAsync(either.Token).ContinueWith(static _ => { }, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    public async ValueTask<ZnodeChildren?> WaitUntilDeletedWithSiblingsAsync(ZnodePath path, CancellationToken cancellationToken = default)
    {
        await WaitUntilDeletedAsync(path, cancellationToken);
        return null;
    }

    public ValueTask<IZnodeChangeTracker?> TryTrackChangesAsync(
        IEnumerable<ZnodePath> roots, Action onChange, CancellationToken cancellationToken = default) => default;

    public ValueTask<EnsembleStatus> GetEnsembleStatusAsync(EnsembleStatusOptions? options = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    public ValueTask<QuorumConfiguration?> GetConfigAsync(CancellationToken cancellationToken = default) => ValueTask.FromResult<QuorumConfiguration?>(null);

    public ValueTask<QuorumConfiguration> ReconfigureAsync(Reconfiguration change, CancellationToken cancellationToken = default) =>
        throw new CoordinationException(ErrorCode.Unimplemented, "There is no ensemble.");

    public IObservable<QuorumConfiguration> ObserveConfig() => Observable.Never<QuorumConfiguration>();

    public IAsyncEnumerable<QuorumConfiguration> WatchConfigAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public IDisposable HoldSession()
    {
        Interlocked.Increment(ref _holds);
        return Disposable.Create(() => Interlocked.Decrement(ref _holds));
    }

    public ISessionReservation ReserveSession() => new HoldingReservation(this);

    public void Dispose()
    {
        if (_closed)
            return;
        _closed = true;
        _closing.SetResult();
        _tree.End(Session.Id);
        _lost.Cancel();
        _changes.OnNext(new(SessionState.Closed, Session));
        _changes.OnCompleted();
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    internal async Task StepAsync(Func<string, ZnodePath, CancellationToken, Task>? hook, string step, ZnodePath path, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        ObjectDisposedException.ThrowIf(_closed, typeof(ICoordinationClient));
        await Task.Yield();
        if (IsDenied)
            throw new AccessDeniedException(path);
        if (hook is not null)
            await hook(step, path, cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();
    }

    public static CoordinationException DiskFullError(ZnodePath path) => new(ErrorCode.NotReadOnly, "The disk is full.", path);

    /// <summary>Returns a UUID of version 8, as the real client does. Curator's have version 4.</summary>
    private static string NewUuid() => $"{Guid.NewGuid()}".Remove(14, 1).Insert(14, "8");

    private async Task<bool> DeleteAfterOutageAsync(ZnodePath path, long czxid)
    {
        if (BeforeGuaranteedDelete is { } hook)
            await hook();
        await Outage;
        return _tree.Delete(path, czxid);
    }

    private ZnodeChildren List(ZnodePath path)
    {
        ZnodeChildren children = _tree.List(path) ?? throw new ZnodeNotFoundException(path);
        Lists.Enqueue(new(children.Names));
        return children;
    }

    private static List<TreeChange> Differences(Dictionary<string, Znode> before, Dictionary<string, Znode> now)
    {
        var changes = new List<TreeChange>();
        foreach ((string path, Znode znode) in before.Where(p => !now.ContainsKey(p.Key)))
            changes.Add(new(TreeChangeKind.Deleted, path, znode, After: null));
        foreach ((string path, Znode znode) in now.OrderBy(static p => p.Key, StringComparer.Ordinal))
        {
            Znode? old = before.GetValueOrDefault(path);
            if (old is null)
                changes.Add(new(TreeChangeKind.Created, path, Before: null, znode));
            else if (old.Stat.Mzxid != znode.Stat.Mzxid)
                changes.Add(new(TreeChangeKind.Updated, path, old, znode));
        }

        return changes;
    }

    private IObservable<T> Follow<T>(ZnodePath path, Func<T> read) => Observable.Create<T>(async (observer, cancellationToken) =>
    {
        while (!cancellationToken.IsCancellationRequested && !_closed)
        {
            Task changed = _tree.Changed;
            if (IsDenied)
                throw new AccessDeniedException(path);
            T state = read();
            observer.OnNext(state);
            Shown?.Invoke(state!);
            Task either = Task.WhenAny(changed, _closing.Task).WaitAsync(cancellationToken);
            await either.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    });

    private SessionInfo NewSession() =>
        new(_tree.NewSession(), TimeSpan.FromSeconds(6), server: null, _lost.Token, static () => TimeSpan.FromSeconds(4));

    /// <summary>Holds the session during the whole wait, so it never needs a confirmation.</summary>
    private sealed class HoldingReservation(FakeClient client) : ISessionReservation
    {
        private readonly IDisposable _hold = client.HoldSession();

        public IDisposable TryHold() => client.HoldSession();

        public ValueTask ConfirmAsync(CancellationToken cancellationToken = default) => default;

        public void Dispose() => _hold.Dispose();
    }
}
