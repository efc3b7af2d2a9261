using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that create a queue at a specified znode path.</summary>
public static class QueueExtensions
{
    /// <summary>Creates a queue.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The parent path of the item znodes.</param>
    /// <param name="options">The queue kind and lock path, or <see langword="null"/> for a first-in, first-out queue.</param>
    /// <returns>The queue. It does not need to be disposed.</returns>
    public static IDistributedQueue CreateQueue(this ICoordinationClient client, ZnodePath path, QueueOptions? options = null) =>
        new DistributedQueue(RecipeContext.Of(client), path, options ?? new QueueOptions());
}
