using Coordination.Testing;

namespace Coordination.Recipes.Tests;

public sealed class TestLeaderTermTests
{
    [Fact]
    public async Task A_service_runs_without_a_server_until_the_term_is_lost()
    {
        await using var service = new WorkInstance.Sender();
        await using var term = new TestLeaderTerm();
        Task run = term.RunAsync(service);

        term.RequestEnd();
        Assert.True(await term.ConfirmAsync());
        Assert.False(run.IsCompleted);
        term.Lose();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => run);
        Assert.False(await term.ConfirmAsync());
    }

    [Fact]
    public async Task The_manuals_example_runs_a_batch_under_a_synchronization_context()
    {
        for (int i = 0; i < 100; i++)
        {
            // xUnit 2 runs every test under a context.
            SynchronizationContext.SetSynchronizationContext(new());
            Assert.NotEqual(0, await RunExampleAsync());
        }
    }

    [Fact]
    public void The_manual_shows_the_tested_code()
    {
        string example = Read("docs/sdk/testing.md").Split("###Testanelectedservice")[1].Split("```csharp")[1].Split("```")[0];

        Assert.Contains(example, Read("tests/Recipes.Tests/Leadership/TestLeaderTermTests.cs"), StringComparison.Ordinal);

        static string Read(string file) => string.Concat(File.ReadAllText(RepositoryRoot.Combine(file)).Split());
    }

    private static async Task<int> RunExampleAsync()
    {
        var firstBatch = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var term = new TestLeaderTerm(fencingToken: 7);
        await using var service = new BatchWorker(onBatch: () => firstBatch.TrySetResult());   // or signal from a fake dependency
        Task run = term.RunAsync(service);

        await Task.WhenAny(firstBatch.Task, run);   // the work may not have begun yet
        term.RequestEnd();                          // or term.Lose(), which cancels stoppingToken
        await run;                                  // throws what ExecuteAsync throws
        return service.Batches;
    }

    private sealed class BatchWorker(Action onBatch) : ElectedBackgroundService
    {
        public int Batches { get; private set; }

        protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
        {
            while (!term.EndRequestedToken.IsCancellationRequested)
            {
                Batches++;
                onBatch();
                await Task.Yield();
            }
        }
    }
}
