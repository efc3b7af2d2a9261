using Coordination.AspNetCore;
using Coordination.Recipes;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Provides the extension method that runs endpoints under a distributed lock.</summary>
public static class CoordinationLockEndpointExtensions
{
    /// <summary>Runs an endpoint, or every endpoint of a route group, under a distributed lock.</summary>
    /// <remarks>
    /// The lock is acquired after authorization and parameter binding, and released after the result is written. The response is 409 if the
    /// wait for the lock times out, and 503 if no server is available or the lock is lost. The handler's <see cref="CancellationToken"/> is
    /// canceled if the lock is lost, and the handler can inject <see cref="IDistributedLockHandle"/>. With several locks, inject
    /// <see cref="IRequestLocks"/>.
    /// </remarks>
    /// <typeparam name="TBuilder">The type of the endpoint or group builder.</typeparam>
    /// <param name="builder">The endpoint or route group.</param>
    /// <param name="template">
    /// The lock name as for <see cref="IDistributedLockProvider.CreateLock"/>, such as <c>orders/{id}</c>. Each placeholder names a
    /// parameter of the handler, or a property of one, such as <c>{order.Id}</c>.
    /// </param>
    /// <param name="timeout">How long a request waits for the lock. The default is one second.</param>
    /// <param name="maximumHoldTime">
    /// The time after which the handler's token is canceled, or <see langword="null"/> to use <see cref="LockOptions.MaximumHoldTime"/>.
    /// The lock stays held until the handler ends, and the response is then 503.
    /// </param>
    /// <returns>The same builder, so that calls can be chained.</returns>
    /// <exception cref="ArgumentException">The template has unmatched braces or an empty segment, or a time is out of range.</exception>
    public static TBuilder RequireLock<TBuilder>(this TBuilder builder, string template, TimeSpan? timeout = null, TimeSpan? maximumHoldTime = null)
        where TBuilder : IEndpointConventionBuilder
    {
        ArgumentNullException.ThrowIfNull(builder);
        var parsed = new LockTemplate(template, timeout ?? TimeSpan.FromMilliseconds(LockTemplate.DefaultTimeoutMilliseconds), maximumHoldTime);
        builder.Add(endpoint => EndpointLockFilter.Add(endpoint, parsed));
        return builder;
    }
}
