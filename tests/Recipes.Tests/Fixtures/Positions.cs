using System.Collections.Concurrent;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Records a waiter's queue positions synchronously. <see cref="Progress{T}"/> would report them on the thread pool, in any order.
/// </summary>
internal sealed class Positions : IProgress<int>
{
    private readonly ConcurrentQueue<int> _all = new();

    /// <summary>The reported queue positions. Position 0 is excluded, because it is not always reported.</summary>
    public IEnumerable<int> WhileWaiting => _all.Where(static position => position > 0);

    public void Report(int value) => _all.Enqueue(value);

    public Task UntilAsync(int position) =>
        RecipeFixture.UntilAsync(() => _all.Contains(position), $"position {position} is reported");
}
