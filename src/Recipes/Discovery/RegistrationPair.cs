using System.Reactive.Linq;
using Coordination.Client;

namespace Coordination.Recipes;

/// <summary>The main registration of an instance, which determines its status. If that is shared, it has a copy in the chroot.</summary>
internal sealed class RegistrationPair : IServiceRegistration
{
    private readonly ServiceRegistration _main;
    private readonly ServiceRegistration? _local;
    private readonly Lock _gate = new();
    private volatile bool _isLocalDenied;

    public RegistrationPair(ServiceRegistration main, ServiceRegistration? local)
    {
        (_main, _local) = (main, local);

        // Without a chroot, /services can belong to another application.
        _ = local?.Status.Where(static status => status.Error is AccessDeniedException).Take(1).Subscribe(status =>
        {
            _isLocalDenied = true;
            _ = local.DisposeAsync().AsTask();
        });
    }

    public ServiceInstance? Instance => _main.Instance;

    public LatestValue<RegistrationStatus> Status => _main.Status;

    IObservable<RegistrationStatus> IServiceRegistration.Status => Status;

    public async ValueTask UpdateAsync(ServiceInstance instance, CancellationToken cancellationToken = default)
    {
        await LeaveContext.Now();
        Task written;

        // Start both writes under the lock, so that concurrent updates leave the same data in both znodes.
        lock (_gate)
            written = Task.WhenAll(_main.UpdateAsync(instance, cancellationToken).AsTask(), UpdateLocalAsync(instance, cancellationToken));
        await written;
    }

    public ValueTask DisposeAsync() => new(Task.WhenAll(_main.DisposeAsync().AsTask(), _local?.DisposeAsync().AsTask() ?? Task.CompletedTask));

    private async Task UpdateLocalAsync(ServiceInstance instance, CancellationToken cancellationToken)
    {
        try
        {
            if (_local is not null)
                await _local.UpdateAsync(instance, cancellationToken);
        }
        catch (ObjectDisposedException) when (_isLocalDenied)
        {
            // The instance is registered only under the shared path.
        }
    }
}
