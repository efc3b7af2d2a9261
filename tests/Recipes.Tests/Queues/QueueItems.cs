using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Items of a queue, one at a time.</summary>
internal static class QueueItems
{
    /// <summary>Waits for the next item.</summary>
    /// <param name="items">The stream.</param>
    /// <returns>The item; it stays the stream's present one.</returns>
    public static async Task<IQueueItem> NextItemAsync(this IAsyncEnumerator<IQueueItem> items)
    {
        Assert.True(await items.MoveNextAsync().AsTask().WaitAsync(Hang.Limit, CancellationToken.None));
        return items.Current;
    }
}
