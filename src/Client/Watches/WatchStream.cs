using Microsoft.Extensions.Logging;

namespace Coordination.Client;

internal sealed class WatchStream<T>(Func<IObserver<T>, IDisposable> subscribe) : IObservable<T>
{
    /// <inheritdoc/>
    public IDisposable Subscribe(IObserver<T> observer)
    {
        ArgumentNullException.ThrowIfNull(observer);
        return subscribe(observer);
    }
}

/// <summary>Ends an observer's stream without delivering any values.</summary>
internal sealed class FailedDelivery<T>(IObserver<T> observer, ILogger log) : Delivery<T>(observer, log)
{
    /// <inheritdoc/>
    protected override bool TryTake(out T value)
    {
        value = default!;
        return false;
    }
}
