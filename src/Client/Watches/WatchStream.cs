using Microsoft.Extensions.Logging;

namespace Coordination.Client;

/// <summary>An observable that delegates each subscription to a function.</summary>
internal sealed class WatchStream<T>(Func<IObserver<T>, IDisposable> subscribe) : IObservable<T>
{
    /// <inheritdoc/>
    public IDisposable Subscribe(IObserver<T> observer)
    {
        ArgumentNullException.ThrowIfNull(observer);
        return subscribe(observer);
    }
}

/// <summary>A delivery without values, which only reports an error.</summary>
internal sealed class FailedDelivery<T>(IObserver<T> observer, ILogger log) : Delivery<T>(observer, log)
{
    /// <inheritdoc/>
    protected override bool TryTake(out T value)
    {
        value = default!;
        return false;
    }
}
