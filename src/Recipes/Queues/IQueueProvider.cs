using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Creates queues by name under the base path passed to <c>AddQueues</c>. Names are encoded as described for
/// <see cref="IDistributedLockProvider"/>.
/// </summary>
public interface IQueueProvider
{
    /// <summary>Creates a queue.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="options">The queue kind and lock path, or <see langword="null"/> for a first-in, first-out queue.</param>
    /// <returns>The queue.</returns>
    IDistributedQueue CreateQueue(string name, QueueOptions? options = null);
}

internal sealed class QueueProvider(RecipeContext context, ZnodePath basePath) : IQueueProvider
{
    public IDistributedQueue CreateQueue(string name, QueueOptions? options = null) =>
        new DistributedQueue(context, context.Names.ToPath(basePath, name), options ?? new QueueOptions());
}
