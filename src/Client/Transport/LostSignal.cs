using System.Diagnostics.CodeAnalysis;

namespace Coordination.Client;

/// <summary>
/// Cancels tokens when a session is lost. The thread that detects the loss cancels them, because mutual exclusion must not depend on a free
/// thread pool thread. Their callbacks do not need the pool either.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "Callers keep its token after the session.")]
internal sealed class LostSignal(Action<Exception> callbackFailed)
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _source = new();
    private readonly LinkedList<CancellationTokenSource> _linked = new();

    public CancellationToken Token => _source.Token;

    public void Cancel()
    {
        CancellationTokenSource[] linked;
        lock (_gate)
        {
            linked = [.. _linked];
            _linked.Clear();
            Cancel(_source);
        }

        foreach (CancellationTokenSource source in linked)
            Cancel(source);
    }

    /// <summary>
    /// Cancels a source when the session is lost, or immediately if it already is. Dispose the result to unlink the source.
    /// </summary>
    public IDisposable Link(CancellationTokenSource source)
    {
        lock (_gate)
        {
            if (!_source.IsCancellationRequested)
                return new Registration(this, _linked.AddLast(source));
        }

        Cancel(source);
        return new Registration(this, new(source));
    }

    private void Cancel(CancellationTokenSource source) => ApplicationTokens.CancelWithoutWaiting(source, callbackFailed);

    private void Unlink(LinkedListNode<CancellationTokenSource> node)
    {
        lock (_gate)
            node.List?.Remove(node);
    }

    private sealed class Registration(LostSignal signal, LinkedListNode<CancellationTokenSource> node) : IDisposable
    {
        public void Dispose() => signal.Unlink(node);
    }
}
