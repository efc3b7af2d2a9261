using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Records the values of a stream, so that a test can wait for a particular value.</summary>
internal sealed class Recorder<T> : IObserver<T>, IDisposable
{
    private readonly Channel<T> _values = Channel.CreateUnbounded<T>();
    private readonly IDisposable _subscription;

    public Recorder(IObservable<T> stream) => _subscription = stream.Subscribe(this);

    public Task Completion => DrainAsync();

    public async Task<T> NextAsync()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        timeout.CancelAfter(Hang.Limit);
        return await _values.Reader.ReadAsync(timeout.Token);
    }

    public async Task<T> UntilAsync(Func<T, bool> condition, [CallerArgumentExpression(nameof(condition))] string expression = "")
    {
        var seen = new List<T>();
        while (true)
        {
            try
            {
                T value = await NextAsync();
                if (condition(value))
                    return value;
                seen.Add(value);
            }
            catch (OperationCanceledException e)
            {
                throw new TimeoutException($"No value satisfied {expression}. Received: " + string.Join(", ", seen), e);
            }
        }
    }

    public bool TryRead(out T? value) => _values.Reader.TryRead(out value);

    private async Task DrainAsync()
    {
        await foreach (T _ in _values.Reader.ReadAllAsync(TestContext.Current.CancellationToken))
        {
            // Discards the values, because the caller only waits for completion.
        }
    }

    public void OnNext(T value) => _values.Writer.TryWrite(value);

    public void OnCompleted() => _values.Writer.TryComplete();

    public void OnError(Exception error) => _values.Writer.TryComplete(error);

    public void Dispose() => _subscription.Dispose();
}
