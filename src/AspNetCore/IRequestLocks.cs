using Coordination.Recipes;

namespace Coordination.AspNetCore;

/// <summary>Provides the handle of each lock that <c>RequireLock</c> holds for the current request.</summary>
/// <remarks>Inject it into a handler, a controller or a scoped service that uses several locks, because each has its own fencing token.</remarks>
public interface IRequestLocks
{
    /// <summary>Gets the handle of a lock. The endpoint owns the lock, so disposing the handle has no effect.</summary>
    /// <param name="name">The lock name with its placeholders filled in, such as <c>accounts/7</c>.</param>
    /// <exception cref="InvalidOperationException">The request does not hold that lock.</exception>
    IDistributedLockHandle this[string name] { get; }
}
