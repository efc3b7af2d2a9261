using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Primitives;

namespace Coordination.ServiceDiscovery;

/// <summary>A change token that reports the change only after its callbacks have run.</summary>
/// <remarks>
/// Service discovery polls a <see cref="CompositeChangeToken"/> while it holds a lock that its own callback needs. The composite has a
/// second lock, which it takes to run that callback and also when a poll finds a changed token. If a poll saw the change before the
/// callbacks had run, two threads could take these locks in opposite order and deadlock.
/// </remarks>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The source has no timer, and its wait handle is never used.")]
internal sealed class ChangeSignal : IChangeToken
{
    private readonly CancellationTokenSource _callbacks = new();
    private volatile bool _hasChanged;

    public bool HasChanged => _hasChanged;

    public bool ActiveChangeCallbacks => true;

    public IDisposable RegisterChangeCallback(Action<object?> callback, object? state) =>
        new Subscription(_callbacks.Token.UnsafeRegister(callback, state));

    /// <summary>Runs the callbacks on the thread pool, so the caller may hold a lock.</summary>
    public void Raise() => _ = Task.Run(() =>
    {
        try
        {
            _callbacks.Cancel();
        }
        finally
        {
            _hasChanged = true;
        }
    });

    /// <summary>A subscription whose disposal does not wait for a running callback.</summary>
    /// <remarks>
    /// A composite holds its lock while it subscribes to its tokens. If one of them has already changed, it disposes its earlier
    /// subscriptions under that lock. Their callbacks need the same lock, so waiting for one would stop all updates of the address.
    /// </remarks>
    private sealed class Subscription(CancellationTokenRegistration registration) : IDisposable
    {
        public void Dispose() => registration.Unregister();
    }
}
