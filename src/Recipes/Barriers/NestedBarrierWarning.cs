using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Warns once for each client about a plain barrier that has another name under it.</summary>
/// <remarks>
/// Only a user of the parent can tell. Nothing in the name <c>jobs/import</c>, or in the znodes, shows whether <c>jobs</c> is a barrier.
/// </remarks>
internal sealed class NestedBarrierWarning
{
    private int _hasWarned;

    public static void Check(RecipeContext context, ZnodePath path, ZnodeStat? barrier)
    {
        // The cversion also counts deleted children. A parent stays closed after its last child, until the server deletes the container.
        if (barrier is { Cversion: not 0 } && Interlocked.Exchange(ref PerClient<NestedBarrierWarning>.Of(context)._hasWarned, 1) == 0)
            context.Logger.BarrierNested(path);
    }
}
