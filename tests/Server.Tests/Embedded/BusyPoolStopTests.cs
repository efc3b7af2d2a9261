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

        // Not disposed, because the blocked threads may still use it after the test.
        ManualResetEventSlim release = new();
        try
        {
            // The limit cannot be lower than the minimum, so the other threads are blocked.
            Assert.True(ThreadPool.SetMaxThreads(least, completions));
            for (int i = 1; i < least; i++)
                ThreadPool.UnsafeQueueUserWorkItem(_ => Block(), null);
            Assert.True(blocked.Wait(Hang.Limit));
            Task running = Task.Run(work);
            return SpinWait.SpinUntil(() => running.IsCompleted, Hang.Limit) && running.IsCompletedSuccessfully;
        }
        finally
        {
            release.Set();
            ThreadPool.SetMaxThreads(most, completions);
        }

        void Block()
        {
            blocked.Signal();
            release.Wait();
        }
    }
}
