using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Provides extension methods that create a barrier at a specified znode path.</summary>
public static class BarrierExtensions
{
    /// <summary>Creates a barrier that blocks all waiters while it is closed.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the barrier znode. The barrier is closed while this znode exists.</param>
    /// <returns>The barrier. It does not need to be disposed.</returns>
    public static IDistributedBarrier CreateBarrier(this ICoordinationClient client, ZnodePath path) =>
        new DistributedBarrier(RecipeContext.Of(client), path);

    /// <summary>Creates a double barrier, which a group of participants enters and leaves together.</summary>
    /// <param name="client">The client to use. The caller remains responsible for disposing it.</param>
    /// <param name="path">The path of the barrier. All participants must use the same path.</param>
    /// <param name="participants">
    /// The number of participants that must arrive before any of them enters. All participants must use the same value.
    /// </param>
    /// <returns>The double barrier. One instance can serve any number of participants.</returns>
    public static IDistributedDoubleBarrier CreateDoubleBarrier(this ICoordinationClient client, ZnodePath path, int participants)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(participants, 1);
        return new DistributedDoubleBarrier(RecipeContext.Of(client), path, participants);
    }
}
