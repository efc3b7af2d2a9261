using System.Collections.Concurrent;
using Coordination.Client;

namespace Coordination.Recipes.Tests;

public sealed class SubtreeSnapshotTests
{
    [Fact]
    public async Task A_denied_subtree_read_leaves_no_unobserved_task_exception()
    {
        string path = $"/{Guid.NewGuid():N}";
        var unobserved = new ConcurrentQueue<string>();
        void Note(object? sender, UnobservedTaskExceptionEventArgs e) => unobserved.Enqueue(e.Exception.ToString());
        TaskScheduler.UnobservedTaskException += Note;
        try
        {
            await ReadAsync(path);
            for (int i = 0; i < 3; i++)
            {
                GC.Collect();
                GC.WaitForPendingFinalizers();
            }
        }
        finally
        {
            TaskScheduler.UnobservedTaskException -= Note;
        }

        Assert.DoesNotContain(unobserved, text => text.Contains(path, StringComparison.Ordinal));
    }

    private static async Task ReadAsync(string path)
    {
        await using var client = new FakeClient(new FakeTree()) { IsDenied = true };
        await Assert.ThrowsAsync<AccessDeniedException>(
            () => SubtreeSnapshot.TryReadAsync(client, [path], TestContext.Current.CancellationToken));
    }
}
