using Coordination.Testing;

namespace Coordination.Recipes.Tests;

internal static class QueueItems
{
    public static async Task<IQueueItem> NextItemAsync(this IAsyncEnumerator<IQueueItem> items)
    {
        Assert.True(await items.MoveNextAsync().AsTask().WaitAsync(Hang.Limit, CancellationToken.None));
        return items.Current;
    }
}
