namespace Coordination.Client;

/// <summary>
/// Adapts an observable for <c>await foreach</c>. It has no buffer of its own: if the loop falls behind, the values stay in the
/// subscription's <see cref="Delivery{T}"/>, which merges them as it does for any slow subscriber.
/// </summary>
internal sealed class PulledStream<T>(IObservable<T> stream, CancellationToken cancellationToken) : IAsyncEnumerable<T>
{
    /// <inheritdoc/>
    public IAsyncEnumerator<T> GetAsyncEnumerator(CancellationToken enumeration = default) =>
        EnumerateAsync(enumeration).GetAsyncEnumerator(CancellationToken.None);

    private async IAsyncEnumerable<T> EnumerateAsync(
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken enumeration)
    {
        await LeaveContext.Now();
        using var both = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, enumeration);
        var observer = new PullObserver<T>();
        using IDisposable subscription = stream.Subscribe(observer);
        while (true)
        {
            both.Token.ThrowIfCancellationRequested();
            Task available = observer.NextAsync();
            if (observer.TryPull(out T value, out bool ended))
            {
                yield return value;
                await LeaveContext.Now();
                continue;
            }

            if (ended)
            {
                if (observer.Error is { } error)
                    throw error;
                yield break;
            }

            await available.WaitAsync(both.Token);
        }
    }
}

/// <summary>An observer that is notified of pending values and pulls them itself.</summary>
internal sealed class PullObserver<T> : IObserver<T>
{
    private readonly Lock _gate = new();
    private TaskCompletionSource _available = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Delivery<T>? _source;

    public Exception? Error => _source?.Error;

    public void Attach(Delivery<T> source) => _source = source;

    public void Notify()
    {
        lock (_gate)
            _available.TrySetResult();
    }

    /// <summary>Returns a task that completes at the next notification after this call.</summary>
    public Task NextAsync()
    {
        lock (_gate)
        {
            if (_available.Task.IsCompleted)
                _available = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _available.Task;
        }
    }

    public bool TryPull(out T value, out bool ended)
    {
        if (_source is { } source)
            return source.TryPull(out value, out ended);

        value = default!;
        ended = false;
        return false;
    }

    /// <inheritdoc/>
    public void OnNext(T value) => Notify();

    /// <inheritdoc/>
    public void OnCompleted() => Notify();

    /// <inheritdoc/>
    public void OnError(Exception error) => Notify();
}
