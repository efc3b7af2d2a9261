using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Coordination.Client;

namespace Coordination.Recipes;

internal static class ObservableReading
{
    /// <summary>
    /// Waits for the first matching value. The caller continues asynchronously, never inside the call that published the value.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The stream completed first, because the recipe or its client was disposed.</exception>
    public static async Task<T> WaitForAsync<T>(this IObservable<T> source, Func<T, bool> wanted, CancellationToken cancellationToken)
    {
        var found = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable subscription = source.Subscribe(
            value =>
            {
                if (wanted(value))
                    found.TrySetResult(value);
            },
            error => found.TrySetException(error),
            () => found.TrySetException(new ObjectDisposedException(nameof(ICoordinationClient))));
        return await found.Task.WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Reads an observable with <c>await foreach</c>. At most one value is buffered: if the consumer falls behind, <c>merge</c> combines
    /// the buffered value with the newer one.
    /// </summary>
    public static async IAsyncEnumerable<T> ReadLatestAsync<T>(
        this IObservable<T> source, Func<T, T, T> merge, [EnumeratorCancellation] CancellationToken cancellationToken)
        where T : class
    {
        await LeaveContext.Now();
        var slot = new Slot<T>(merge);
        using IDisposable subscription = source.Subscribe(slot);
        await foreach (bool _ in slot.Signals.ReadAllAsync(cancellationToken))
        {
            if (slot.Take() is not { } value)
                continue;
            yield return value;
            await LeaveContext.Now();
        }
    }

    /// <summary>
    /// Returns the newer freshness, except that <c>Live</c> does not replace <c>Resynced</c>, so a slow consumer sees the resync.
    /// </summary>
    public static Freshness Merge(Freshness waiting, Freshness newer) =>
        waiting == Freshness.Resynced && newer == Freshness.Live ? Freshness.Resynced : newer;

    private sealed class Slot<T>(Func<T, T, T> merge) : IObserver<T>
        where T : class
    {
        private readonly Lock _gate = new();
        private readonly Channel<bool> _signals = SignalChannel.Create();
        private T? _waiting;

        public ChannelReader<bool> Signals => _signals.Reader;

        public void OnNext(T value)
        {
            lock (_gate)
                _waiting = _waiting is null ? value : merge(_waiting, value);
            _signals.Writer.TryWrite(true);
        }

        public void OnCompleted() => _signals.Writer.TryComplete();

        public void OnError(Exception error) => _signals.Writer.TryComplete(error);

        public T? Take()
        {
            lock (_gate)
            {
                T? value = _waiting;
                _waiting = null;
                return value;
            }
        }
    }
}
