using Coordination.Client;
using Coordination.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes;

/// <summary>
/// Runs a partitioner for the lifetime of a host. It starts after all hosted services (such as a database migration) have started, and stops
/// before any of them stops.
/// </summary>
internal sealed class PartitionedServiceHost<TService>(RecipeContext context, ZnodePath path, Partitioner partitioner, IServiceProvider services)
    : IHostedLifecycleService, IAsyncDisposable, IDisposable
    where TService : class, IPartitionedService
{
    // How long disposal waits for the work, when no host shutdown timeout applies.
    private readonly TimeSpan _finalStopTimeout = partitioner.GracePeriod + TimeSpan.FromSeconds(5);

    // Stop on ApplicationStopping, so that the grace periods of all services run at the same time.
    private readonly CancellationTokenSource _stop =
        CancellationTokenSource.CreateLinkedTokenSource(services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);

    private Task _running = Task.CompletedTask;
    private bool _isLate;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _running = Task.Run(RunAsync, CancellationToken.None);
        return Task.CompletedTask;
    }

    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await LeaveContext.Now();
        context.Cleanups.BeginShutdown();
        await _stop.CancelAsync();
        await _running.WaitAsync(cancellationToken).ConfigureAwait(RetryRules.NoThrow);
        _isLate = !_running.IsCompleted;
        if (_isLate)
            context.Logger.PartitionedServiceLate(path);
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    // A host can be disposed without being stopped. Its client closes next, which releases the locks.
    public async ValueTask DisposeAsync()
    {
        if (_isLate)
            return;

        await LeaveContext.Now();
        using var timeout = new CancellationTokenSource(_finalStopTimeout, context.Time);
        await StoppingAsync(timeout.Token);
    }

    public void Dispose() => _ = _stop.CancelAsync();

    private async Task RunAsync()
    {
        try
        {
            await partitioner.RunAsync(RunInScopeAsync, _stop.Token);
        }
        catch (ObjectDisposedException) when (_stop.IsCancellationRequested)
        {
            // The container was disposed synchronously.
        }
        catch (Exception e)
        {
            context.Logger.PartitionedServiceStopped(path, e);
        }
    }

    private async Task RunInScopeAsync(Partition partition, CancellationToken cancellationToken)
    {
        await using AsyncServiceScope scope = services.CreateAsyncScope();
        await scope.ServiceProvider.GetRequiredService<TService>().RunAsync(partition, cancellationToken);
    }
}
