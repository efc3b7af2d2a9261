using System.Reactive;
using System.Reactive.Linq;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>Resubscribes the observables of long-lived recipes after a server error, which may be temporary.</summary>
internal static class ObservableRetry
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Resubscribes one second after a server error.</summary>
    /// <param name="source">The stream. Each subscription must start with the current state.</param>
    /// <param name="suspended">Receives each error. The last value may be stale until the next one arrives.</param>
    /// <returns>A stream that fails only on permanent errors, such as rejected credentials.</returns>
    public static IObservable<T> RetryRefused<T>(this IObservable<T> source, Action<Exception> suspended, TimeProvider time) =>
        source.RetryWhen(errors => errors.SelectMany(error =>
        {
            if (error is not CoordinationException || error is AuthenticationFailedException)
                return Observable.Throw<Unit>(error);

            suspended(error);
            return Observable.FromAsync(token => Task.Delay(RetryDelay, time, token));
        }));
}
