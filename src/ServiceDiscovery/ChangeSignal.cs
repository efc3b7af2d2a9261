using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Coordination.ServiceDiscovery;

/// <summary>A change token that reports the change only after its callbacks have run.</summary>
/// <remarks>
/// Service discovery polls a <see cref="CompositeChangeToken"/> while it holds a lock that its own callback needs. The composite has a
/// second lock, which it takes to run that callback and also when a poll finds a changed token. If a poll saw the change before the
/// callbacks had run, two threads could take these locks in opposite order and deadlock.
/// </remarks>
internal sealed class ChangeSignal : IChangeToken
{
    private readonly ConfigurationReloadToken _callbacks = new();
    private volatile bool _hasChanged;

    public bool HasChanged => _hasChanged;

    public bool ActiveChangeCallbacks => true;

    public IDisposable RegisterChangeCallback(Action<object?> callback, object? state) => _callbacks.RegisterChangeCallback(callback, state);

    /// <summary>Runs the callbacks on the thread pool, so the caller may hold a lock.</summary>
    public void Raise() => _ = Task.Run(() =>
    {
        try
        {
            _callbacks.OnReload();
        }
        finally
        {
            _hasChanged = true;
        }
    });
}
