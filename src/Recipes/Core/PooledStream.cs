using System.Reactive.Disposables;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// Delivers an observable's values to each subscriber on the thread pool, one at a time. A slow subscriber receives merged values and
/// delays neither the source nor other subscribers. A subscriber that throws is logged and unsubscribed without affecting the others. An
/// error from the source reaches all subscribers.
/// </summary>
internal sealed class PooledStream<T>(IObservable<T> source, Func<T, T, T> merge, ILogger logger) : IObservable<T>
    where T : class
{
    /// <inheritdoc/>
    public IDisposable Subscribe(IObserver<T> observer)
    {
        ArgumentNullException.ThrowIfNull(observer);
        var ended = new CancellationDisposable();
        _ = Task.Run(() => DeliverAsync(observer, ended.Token), CancellationToken.None);
        return ended;
    }

    private async Task DeliverAsync(IObserver<T> observer, CancellationToken ended)
    {
        Exception? failure = null;
        bool isTelling = false;
        try
        {
            await foreach (T value in source.ReadLatestAsync(merge, ended))
            {
                isTelling = true;
                observer.OnNext(value);
                isTelling = false;
            }
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            return;
        }
        catch (Exception e) when (!isTelling)
        {
            failure = e;
        }
        catch (Exception e)
        {
            logger.SubscriberThrew(e);
            return;
        }

        End(observer, failure);
    }

    private void End(IObserver<T> observer, Exception? failure)
    {
        try
        {
            if (failure is null)
                observer.OnCompleted();
            else
                observer.OnError(failure);
        }
        catch (Exception e)
        {
            logger.SubscriberThrew(e);
        }
    }
}
