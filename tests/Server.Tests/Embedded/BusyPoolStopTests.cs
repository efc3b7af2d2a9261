using Coordination.Testing;

namespace Coordination.Server.Tests.Embedded;

/// <summary>This test runs alone because it limits the thread pool.</summary>
[Collection(nameof(NonParallel))]
public sealed class BusyPoolStopTests
{
    [Fact]
    public async Task An_ensemble_stops_if_the_thread_pool_has_only_one_free_thread()
    {
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, cancellationToken: Cancellation);

        bool hasStopped = await Task.Factory.StartNew(
            () => CompletesOnOneThread(() => ensemble.DisposeAsync().AsTask()), Cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        Assert.True(hasStopped);
    }

    private static bool CompletesOnOneThread(Func<Task> work)
    {
        ThreadPool.GetMaxThreads(out int most, out int completions);
        ThreadPool.GetMinThreads(out int least, out _);
        using CountdownEvent blocked = new(least - 1);
        TaskCompletionSource release = new();
        try
        {
            // The limit cannot be lower than the minimum, so the other threads are blocked.
            Assert.True(ThreadPool.SetMaxThreads(least, completions));
            for (int i = 1; i < least; i++)
                ThreadPool.UnsafeQueueUserWorkItem(_ => Block(), null);
            return blocked.Wait(Hang.Limit) && Task.Run(work).Wait(Hang.Limit);
        }
        finally
        {
            release.SetResult();
            ThreadPool.SetMaxThreads(most, completions);
        }

        void Block()
        {
            blocked.Signal();
            release.Task.Wait();
        }
    }
}
