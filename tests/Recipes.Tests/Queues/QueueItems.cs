using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Reads a queue's items one at a time.</summary>
internal static class QueueItems
{
    /// <summary>Waits for the next item and returns it.</summary>
    public static async Task<IQueueItem> NextItemAsync(this IAsyncEnumerator<IQueueItem> items)
    {
        Assert.True(await items.MoveNextAsync().AsTask().WaitAsync(Hang.Limit, CancellationToken.None));
        return items.Current;
    }
}
