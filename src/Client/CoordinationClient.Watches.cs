using System.Reactive.Disposables;
using Coordination.Protocol;

namespace Coordination.Client;

/// <content>Watch streams and waits.</content>
public sealed partial class CoordinationClient
{
    /// <inheritdoc/>
    public IObservable<ZnodeView> Observe(ZnodePath path) =>
        new WatchStream<ZnodeView>(observer => SubscribeWhenOpen(observer, (engine, to) => engine.Subscribe(path, to)));

    /// <inheritdoc/>
    public IObservable<ChildrenView> ObserveChildren(ZnodePath path) =>
        new WatchStream<ChildrenView>(observer => SubscribeWhenOpen(observer, (engine, to) => engine.Subscribe(path, to)));

    /// <inheritdoc/>
    public IObservable<TreeChange> ObserveTree(ZnodePath root, TreeObserveOptions? options = null) =>
        new WatchStream<TreeChange>(observer => SubscribeWhenOpen(observer, (engine, to) => engine.Subscribe(root, options ?? new(), to)));

    /// <inheritdoc/>
    public IAsyncEnumerable<ZnodeView> WatchAsync(ZnodePath path, CancellationToken cancellationToken = default) =>
        new PulledStream<ZnodeView>(Observe(path), cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<ChildrenView> WatchChildrenAsync(ZnodePath path, CancellationToken cancellationToken = default) =>
        new PulledStream<ChildrenView>(ObserveChildren(path), cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<TreeChange> WatchTreeAsync(
        ZnodePath root, TreeObserveOptions? options = null, CancellationToken cancellationToken = default) =>
        new PulledStream<TreeChange>(ObserveTree(root, options), cancellationToken);

    /// <inheritdoc/>
    public ValueTask WaitUntilDeletedAsync(ZnodePath path, CancellationToken cancellationToken = default) =>
        ReadyComponents is { } parts ? new DeletionWait(parts.Reads).RunAsync(path, cancellationToken) : OpenAndWaitUntilDeletedAsync(path, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<IZnodeChangeTracker?> TryTrackChangesAsync(
        IEnumerable<ZnodePath> roots, Action onChange, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        return await ZnodeChangeTracker.TryStartAsync(this, roots, onChange, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<ZnodeChildren?> WaitUntilDeletedWithSiblingsAsync(ZnodePath path, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        ClientComponents parts = await OpenAsync(cancellationToken);
        parts.Reads.AskForSiblings();
        var wait = new DeletionWait(parts.Reads);
        await wait.RunAsync(path, cancellationToken);
        return wait.Siblings is { } siblings && !path.IsRoot ? new(path.Parent, ZnodeOperations.SortedNames(siblings.Children), siblings.Stat) : null;
    }

    private async ValueTask OpenAndWaitUntilDeletedAsync(ZnodePath path, CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        ClientComponents parts = await OpenAsync(cancellationToken);
        await new DeletionWait(parts.Reads).RunAsync(path, cancellationToken);
    }

    // A subscription can start, and even end, before the servers' addresses are known.
    private SingleAssignmentDisposable SubscribeWhenOpen<T>(IObserver<T> observer, Func<WatchEngine, IObserver<T>, IDisposable> subscribe) =>
        SubscribeWhenOpen(observer, static parts => parts.Engine, subscribe);

    private SingleAssignmentDisposable SubscribeWhenOpen<T>(
        IObserver<T> observer, Func<ClientComponents, WatchEngine> engine, Func<WatchEngine, IObserver<T>, IDisposable> subscribe)
    {
        var subscription = new SingleAssignmentDisposable();
        if (_lifetime.Parts is { } parts)
            subscription.Disposable = subscribe(engine(parts), observer);
        else
            _ = OpenAndSubscribeAsync(subscription, observer, engine, subscribe);
        return subscription;
    }

    private async Task OpenAndSubscribeAsync<T>(
        SingleAssignmentDisposable subscription,
        IObserver<T> observer,
        Func<ClientComponents, WatchEngine> engine,
        Func<WatchEngine, IObserver<T>, IDisposable> subscribe)
    {
        await LeaveContext.Now();
        ClientComponents parts;
        try
        {
            parts = await OpenAsync(CancellationToken.None);
        }
        catch (Exception e)
        {
            // If the client was disposed before the stream started, complete the stream instead of failing it.
            new FailedDelivery<T>(observer, _log).Complete(e is ObjectDisposedException ? null : e);
            return;
        }

        subscription.Disposable = subscribe(engine(parts), observer);
    }
}
