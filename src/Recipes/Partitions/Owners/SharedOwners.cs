using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Watches the owners from the first subscription until disposal, so that a later subscriber gets a value even during an outage.</summary>
internal sealed class SharedOwners : IObservable<PartitionOwners>, IDisposable
{
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly IObservable<PartitionOwners> _views;

    public SharedOwners(RecipeContext context, ZnodePath path) =>
        _views = OwnerWatch.OnThreadPool(context, OwnerWatch.Observe(context, path).TakeUntil(_disposed.Task.ToObservable()).Replay(1).AutoConnect());

    public IDisposable Subscribe(IObserver<PartitionOwners> observer) => _views.Subscribe(observer);

    public void Dispose() => _disposed.TrySetResult();
}
