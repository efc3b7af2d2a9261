using System.Runtime.ExceptionServices;

namespace Coordination.Server.Threading;

/// <summary>
/// A bounded pipeline from a reader thread to a consumer. They exchange a few reusable buffers (parts), so the reader is never far ahead.
/// If the reader throws, the consumer gets the exception after it has taken all completed parts.
/// </summary>
internal sealed class ReadAhead<T> : IDisposable
    where T : class
{
    private const int Parts = 4;

    private readonly object _gate = new();
    private readonly Queue<T> _free = new(Parts);
    private readonly Queue<T> _full = new(Parts);
    private readonly Thread _reader;
    private ExceptionDispatchInfo? _failure;
    private T? _taken;
    private bool _hasEnded;
    private bool _isAbandoned;

    /// <param name="create">Creates an empty part.</param>
    /// <param name="read">Runs on the reader thread. It repeatedly calls <see cref="Rent"/>, fills the part and calls <see cref="Publish"/>.</param>
    public ReadAhead(Func<T> create, Action<ReadAhead<T>> read)
    {
        for (int i = 0; i < Parts; i++)
            _free.Enqueue(create());
        _reader = new Thread(() => Run(read)) { IsBackground = true, Name = "Coordination reading ahead" };
        _reader.Start();
    }

    /// <summary>For the reader: waits for an empty part.</summary>
    /// <exception cref="OperationCanceledException">The consumer has stopped.</exception>
    public T Rent()
    {
        lock (_gate)
        {
            while (_free.Count == 0 && !_isAbandoned)
                Monitor.Wait(_gate);
            return _isAbandoned ? throw new OperationCanceledException() : _free.Dequeue();
        }
    }

    /// <summary>For the reader: passes a filled part to the consumer.</summary>
    public void Publish(T part)
    {
        lock (_gate)
        {
            _full.Enqueue(part);
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>
    /// For the consumer: returns the next part, or null at the end. Clear each part before the next call, which returns it to the reader
    /// for reuse.
    /// </summary>
    public T? Take()
    {
        lock (_gate)
        {
            if (_taken is not null)
            {
                _free.Enqueue(_taken);
                Monitor.Pulse(_gate);
            }

            while (_full.Count == 0 && !_hasEnded)
                Monitor.Wait(_gate);
            if (!_full.TryDequeue(out _taken))
                _failure?.Throw();
            return _taken;
        }
    }

    /// <summary>Cancels the reader and waits for it.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isAbandoned = true;
            Monitor.Pulse(_gate);
        }

        _reader.Join();
    }

    private void Run(Action<ReadAhead<T>> read)
    {
        ExceptionDispatchInfo? failure = null;
        try
        {
            read(this);
        }
        catch (Exception error)
        {
            failure = ExceptionDispatchInfo.Capture(error);
        }

        lock (_gate)
        {
            _failure = failure;
            _hasEnded = true;
            Monitor.Pulse(_gate);
        }
    }
}
