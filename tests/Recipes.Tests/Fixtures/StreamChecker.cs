using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>Subscribes to one watch stream and checks its values against the stream's invariants.</summary>
internal interface IStreamChecker : IDisposable
{
    /// <summary>The invariant violations found so far.</summary>
    IReadOnlyList<string> Faults { get; }

    /// <summary>Returns whether the last value received matches the server's tree.</summary>
    bool HasSeen(IReadOnlyDictionary<ZnodePath, Znode> tree);
}

internal abstract class StreamChecker<T> : IObserver<T>, IStreamChecker
{
    private readonly Lock _gate = new();
    private readonly List<string> _faults = [];
    private readonly CancellationTokenSource _end = new();
    private IDisposable? _subscription;
    private Task _reading = Task.CompletedTask;
    private TimeSpan _slowness;

    public IReadOnlyList<string> Faults
    {
        get
        {
            lock (_gate)
                return [.. _faults];
        }
    }

    /// <summary>Subscribes to a stream, and pauses for <paramref name="slowness"/> after each value to imitate a slow subscriber.</summary>
    public StreamChecker<T> Following(IObservable<T> stream, TimeSpan slowness = default)
    {
        _slowness = slowness;
        _subscription = stream.Subscribe(this);
        return this;
    }

    /// <summary>Reads a stream by enumerating it in the background.</summary>
    public StreamChecker<T> Reading(Func<CancellationToken, IAsyncEnumerable<T>> stream)
    {
        _reading = Task.Run(async () =>
        {
            await foreach (T state in stream(_end.Token))
                OnNext(state);
        });
        return this;
    }

    public void OnNext(T value)
    {
        if (_slowness > TimeSpan.Zero)
            Thread.Sleep(_slowness);
        lock (_gate)
            See(value);
    }

    public void OnError(Exception error) => RecordViolation($"the stream failed: {error.Message}");

    public void OnCompleted() => RecordViolation("the stream ended");

    public bool HasSeen(IReadOnlyDictionary<ZnodePath, Znode> tree)
    {
        lock (_gate)
            return !_reading.IsCompleted || _subscription is not null ? IsAt(tree) : throw new InvalidOperationException("The stream ended.", _reading.Exception);
    }

    public void Dispose()
    {
        _subscription?.Dispose();
        _end.Cancel();
    }

    protected abstract void See(T value);

    protected abstract bool IsAt(IReadOnlyDictionary<ZnodePath, Znode> tree);

    protected void RecordViolation(string fault)
    {
        lock (_gate)
            _faults.Add($"{GetType().Name}: {fault}");
    }
}
