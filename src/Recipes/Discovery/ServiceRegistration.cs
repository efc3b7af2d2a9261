using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Keeps an instance's JSON at <c>&lt;base&gt;/&lt;service&gt;/&lt;id&gt;</c> with a <see cref="PersistentNode"/>.</summary>
internal sealed class ServiceRegistration : IServiceRegistration
{
    private readonly RecipeContext _context;
    private readonly PersistentNode _node;
    private readonly LatestValue<RegistrationStatus> _status;
    private readonly Lock _gate = new();
    private ServiceInstance _desired;

    public ServiceRegistration(RecipeContext context, ZnodePath basePath, ServiceInstance instance)
    {
        // The server would append a sequence number to the name, so the znode could not be found again after a restart.
        if (instance.ServiceType is ServiceType.DynamicSequential)
            throw new ArgumentException(
                $"Cannot register a {nameof(ServiceType.DynamicSequential)} instance. Use {nameof(ServiceType.Dynamic)} instead.",
                nameof(instance));

        _context = context;
        _desired = instance;
        _status = new(context.Logger.SubscriberThrew);

        // Set TakesOver, so that an instance that restarts with the same ID replaces the znode that its previous process left.
        PersistentNodeOptions options = new()
        {
            Ephemeral = instance.ServiceType is ServiceType.Dynamic,
            TakesOver = true,
            AdviceIfDenied = basePath == ApplicationRegistry.ServicesPath ? AdviceToAllow(instance.Name) : null,
        };
        _node = new(context, LockName.CheckSize(basePath / instance.Name / instance.Id), Serialize(instance), options);
        _ = _node.Status.Relay(Follow, _status.Complete);
    }

    public ServiceInstance? Instance
    {
        get
        {
            lock (_gate)
                return _desired;
        }
    }

    public LatestValue<RegistrationStatus> Status => _status;

    IObservable<RegistrationStatus> IServiceRegistration.Status => _status;

    public async ValueTask UpdateAsync(ServiceInstance instance, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(instance);
        await LeaveContext.Now();
        Task written;
        lock (_gate)
        {
            if (instance.Name != _desired.Name || instance.Id != _desired.Id || instance.ServiceType != _desired.ServiceType)
                throw new ArgumentException("An update cannot change the Name, Id or ServiceType of an instance.", nameof(instance));
            _desired = instance;

            // Start the write under the lock, so that the later of two concurrent updates is the one that is stored.
            written = _node.SetAsync(Serialize(instance), CancellationToken.None).AsTask();
        }

        await PublishWhenAsync(written, instance).WaitAsync(cancellationToken);
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    private static byte[] Serialize(ServiceInstance instance) => ServiceInstanceJson.Write(DefaultUriSpec.AddTo(instance));

    private static string AdviceToAllow(string service) =>
        $"An application can register only its own services. To allow this one, run 'coordination app add APPLICATION --service {service}'.";

    private async Task PublishWhenAsync(Task written, ServiceInstance instance)
    {
        await written;
        if (ReferenceEquals(instance, Instance))
            _status.Publish(new(RegistrationState.Registered, instance));
    }

    private void Follow(PersistentNodeStatus status)
    {
        ServiceInstance instance = Instance!;
        switch (status.State)
        {
            case PersistentNodeState.Present:
                _context.Logger.ServiceRegistered(instance.Name, _node.Path);
                _status.Publish(new(RegistrationState.Registered, instance));
                break;
            case PersistentNodeState.Removed:
                _context.Logger.ServiceWithdrawn(instance.Name, _node.Path);
                _status.Publish(new(RegistrationState.Withdrawn, instance));
                break;
            default:
                _status.Publish(new(RegistrationState.Pending, instance, status.Error));
                break;
        }
    }
}
