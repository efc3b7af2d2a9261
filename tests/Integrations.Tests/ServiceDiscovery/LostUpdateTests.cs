using System.Diagnostics.CodeAnalysis;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.Time.Testing;
using Yarp.ReverseProxy;
using Yarp.ReverseProxy.Configuration;
using static Coordination.ServiceDiscovery.Tests.Fixture;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>Changes a service while the framework subscribes to the change tokens of a result. The test never calls the destinations.</summary>
public sealed class LostUpdateTests
{
    private const string Instance = "/services/stock/one";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Yarp_gets_the_last_instance_after_changes_that_arrive_between_two_subscriptions(bool deletesService)
    {
        await using Fixture fixture = await StartAsync();
        ICoordinationClient client = fixture.ClientOf(await fixture.StartAsync(builder => fixture.AddClient(builder.Services)));
        await RegisterAsync(1);
        Pause pause = new();
        WebApplication gateway = await StartGatewayAsync(fixture, pause);
        await HasDestinationAsync(gateway, 1);

        pause.Arm();
        await RegisterAsync(2);
        try
        {
            await pause.Reached.Task.WaitAsync(Hang.Limit, Cancellation);
            await client.DeleteAsync(Instance, cancellationToken: Cancellation);
            await pause.InstancesChanged.Task.WaitAsync(Hang.Limit, Cancellation);
            if (deletesService)
            {
                await client.DeleteAsync("/services/stock", cancellationToken: Cancellation);
                await pause.NamesCallbackStarted.Task.WaitAsync(Hang.Limit, Cancellation);
            }
        }
        finally
        {
            pause.Released.SetResult();
        }

        await RegisterAsync(3);
        await HasDestinationAsync(gateway, 3);

        async Task RegisterAsync(int port) => await client.CreateOrSetAsync(Instance, $$"""{"address":"127.0.0.1","port":{{port}}}""", Cancellation);
    }

    private static Task HasDestinationAsync(WebApplication gateway, int port) => Eventually.HoldsAsync(
        () => AddressesOf(gateway) == $"http://127.0.0.1:{port}/", () => $"YARP still has {AddressesOf(gateway)}");

    private static string AddressesOf(WebApplication gateway) => string.Join(
        ' ',
        gateway.Services.GetRequiredService<IProxyStateLookup>().GetClusters()
            .SelectMany(static cluster => cluster.Destinations.Values).Select(static destination => destination.Model.Config.Address));

    private static Task<WebApplication> StartGatewayAsync(Fixture fixture, Pause pause) => fixture.StartAsync(
        builder =>
        {
            IServiceCollection services = builder.Services;
            fixture.AddClient(services.AddSingleton<TimeProvider>(new FakeTimeProvider())).AddServiceDiscovery();
            ServiceDescriptor own = services.First(static service => service.ServiceType == typeof(IServiceEndpointProviderFactory));
            services[services.IndexOf(own)] = ServiceDescriptor.Singleton<IServiceEndpointProviderFactory>(
                provider => new PausingFactory((IServiceEndpointProviderFactory)own.ImplementationFactory!(provider), pause));
            Dictionary<string, DestinationConfig> destinations = new() { ["all"] = new() { Address = "http://stock" } };
            services.AddReverseProxy()
                .LoadFromMemory([], [new() { ClusterId = "stock", Destinations = destinations }])
                .AddServiceDiscoveryDestinationResolver();
        },
        static app => app.MapReverseProxy());

    /// <summary>Stops the framework once, after it has subscribed to the service names and before it subscribes to the instances.</summary>
    private sealed class Pause
    {
        private int _tokensLeft;

        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource InstancesChanged { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource NamesCallbackStarted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new();

        public void Arm() => Volatile.Write(ref _tokensLeft, 2);

        public IChangeToken Wrap(IChangeToken token) => Interlocked.Decrement(ref _tokensLeft) switch
        {
            1 => new Subscriber(token, (callback, state) => token.RegisterChangeCallback(
                _ =>
                {
                    NamesCallbackStarted.SetResult();
                    callback(state);
                },
                null)),
            0 => new Subscriber(token, (callback, state) =>
            {
                token.RegisterChangeCallback(_ => InstancesChanged.SetResult(), null);
                Reached.SetResult();
#pragma warning disable VSTHRD002 // The framework subscribes synchronously, so the pause must block.
                Released.Task.Wait(Cancellation);
#pragma warning restore VSTHRD002
                return token.RegisterChangeCallback(callback, state);
            }),
            _ => token,
        };
    }

    private sealed class Subscriber(IChangeToken token, Func<Action<object?>, object?, IDisposable> register) : IChangeToken
    {
        public bool HasChanged => token.HasChanged;

        public bool ActiveChangeCallbacks => token.ActiveChangeCallbacks;

        public IDisposable RegisterChangeCallback(Action<object?> callback, object? state) => register(callback, state);
    }

    private sealed class PausingFactory(IServiceEndpointProviderFactory inner, Pause pause) : IServiceEndpointProviderFactory
    {
        public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
        {
            provider = inner.TryCreateProvider(query, out IServiceEndpointProvider? created) ? new PausingProvider(created, pause) : null;
            return provider is not null;
        }
    }

    private sealed class PausingProvider(IServiceEndpointProvider inner, Pause pause) : IServiceEndpointProvider
    {
        public ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken) =>
            inner.PopulateAsync(new PausingBuilder(endpoints, pause), cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }

    private sealed class PausingBuilder(IServiceEndpointBuilder inner, Pause pause) : IServiceEndpointBuilder
    {
        public IList<ServiceEndpoint> Endpoints => inner.Endpoints;

        public IFeatureCollection Features => inner.Features;

        public void AddChangeToken(IChangeToken changeToken) => inner.AddChangeToken(pause.Wrap(changeToken));
    }
}
