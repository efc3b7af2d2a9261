using Coordination.Client;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes;

/// <summary>Work that a <see cref="WorkHost{TWork}"/> runs.</summary>
internal interface IHostedWork
{
    RecipeContext Context { get; }

    /// <summary>Returns a task that ends when the work has stopped.</summary>
    Task Start(CancellationToken stopping);

    /// <summary>Logs that the host no longer waits for the work.</summary>
    void ReportLate();
}

/// <summary>
/// Runs all jobs, or all queue workers, of an application. They start after all hosted services (such as a database migration) have started,
/// and stop before any hosted service stops.
/// </summary>
internal sealed class WorkHost<TWork>(IEnumerable<TWork> runners, IHostApplicationLifetime lifetime) : IHostedLifecycleService, IDisposable
    where TWork : class, IHostedWork
{
    // Stop on ApplicationStopping, because other services can take a long time to stop before the host calls this class's StoppingAsync.
    private readonly CancellationTokenSource _stop = CancellationTokenSource.CreateLinkedTokenSource(lifetime.ApplicationStopping);
    private (TWork Runner, Task Loop)[] _running = [];

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        if (BuildTool.Current is null)
            _running = [.. runners.Select(runner => (runner, runner.Start(_stop.Token)))];
        return Task.CompletedTask;
    }

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        foreach ((TWork runner, _) in _running)
            runner.Context.Cleanups.BeginShutdown();
        await _stop.CancelAsync();
        foreach ((TWork runner, Task loop) in _running)
        {
            await loop.WaitAsync(cancellationToken).ConfigureAwait(RetryRules.NoThrow);
            if (!loop.IsCompleted)
                runner.ReportLate();
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _ = _stop.CancelAsync();
}
