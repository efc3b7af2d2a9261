using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// Creates barriers by name under the base path passed to <c>AddBarriers</c>. Names are encoded as described for
/// <see cref="IDistributedLockProvider"/>.
/// </summary>
public interface IBarrierProvider
{
    /// <summary>Creates a barrier that blocks all waiters while it is closed.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <returns>The barrier.</returns>
    IDistributedBarrier CreateBarrier(string name);

    /// <summary>Creates a double barrier, which a group of participants enters and leaves together.</summary>
    /// <param name="name">The name, relative to the base path. Use <c>/</c> to separate path segments.</param>
    /// <param name="participants">
    /// The number of participants that must arrive before any of them enters. All participants must use the same value.
    /// </param>
    /// <returns>The double barrier.</returns>
    IDistributedDoubleBarrier CreateDoubleBarrier(string name, int participants);
}

internal sealed class BarrierProvider(RecipeContext context, ZnodePath basePath) : IBarrierProvider
{
    public IDistributedBarrier CreateBarrier(string name) => new DistributedBarrier(context, context.Names.ToPath(basePath, name));

    public IDistributedDoubleBarrier CreateDoubleBarrier(string name, int participants)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(participants, 1);
        return new DistributedDoubleBarrier(context, context.Names.ToPath(basePath, name), participants);
    }
}
