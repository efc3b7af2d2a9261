using Coordination.Client;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>
/// Runs all jobs of an application. The jobs start after all hosted services (such as a database migration) have started, and stop before
/// any hosted service stops.
/// </summary>
internal sealed class JobHost(IEnumerable<JobRunner> runners, IHostApplicationLifetime lifetime) : IHostedLifecycleService, IDisposable
{
    // Stop on ApplicationStopping, because other services can take a long time to stop before the host calls this class's StoppingAsync.
    private readonly CancellationTokenSource _stop = CancellationTokenSource.CreateLinkedTokenSource(lifetime.ApplicationStopping);
    private (JobRunner Runner, Task Loop)[] _running = [];

    /// <summary>Reads <c>HostOptions</c> by name, because a reference to its package would force that version on every application.</summary>
    public static TimeSpan ShutdownTimeoutOf(IServiceProvider services)
    {
        const string HostOptions = "Microsoft.Extensions.Hosting.HostOptions, Microsoft.Extensions.Hosting";
        Type? service = Type.GetType($"Microsoft.Extensions.Options.IOptions`1[[{HostOptions}]], Microsoft.Extensions.Options");
        object? timeout = service is not null && services.GetService(service) is IOptions<object> options
            ? Type.GetType(HostOptions)?.GetProperty("ShutdownTimeout")?.GetValue(options.Value)
            : null;
        return timeout as TimeSpan? ?? TimeSpan.FromSeconds(30);
    }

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
        foreach ((JobRunner runner, _) in _running)
            runner.Context.Cleanups.BeginShutdown();
        await _stop.CancelAsync();
        foreach ((JobRunner runner, Task loop) in _running)
        {
            await loop.WaitAsync(cancellationToken).ConfigureAwait(RetryRules.NoThrow);
            if (!loop.IsCompleted)
                runner.Context.Logger.JobLate(runner.Name);
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _ = _stop.CancelAsync();
}
