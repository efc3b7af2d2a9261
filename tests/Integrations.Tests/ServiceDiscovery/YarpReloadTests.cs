using System.Text;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.ServiceDiscovery;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>Changes many services while YARP reloads. The test never calls the destinations.</summary>
public sealed class YarpReloadTests
{
    private const int Services = 20;
    private const int Rounds = 300;

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    public async Task The_manuals_destination_resolver_keeps_following_services_that_change_together(int destinationsPerCluster)
    {
        await using Fixture fixture = await Fixture.StartAsync();
        string[] names = [.. Enumerable.Range(0, Services).Select(static number => $"service{number}")];
        ClusterConfig[] clusters = [.. names.Chunk(destinationsPerCluster).Select(static chunk => new ClusterConfig
        {
            ClusterId = chunk[0],
            Destinations = chunk.ToDictionary(static name => name, static name => new DestinationConfig { Address = $"http://{name}" }),
        })];
        Reloads reloads = new();
        WebApplication gateway = await fixture.StartAsync(
            builder =>
            {
                fixture.AddClient(builder.Services.AddSingleton<TimeProvider>(new FakeTimeProvider())).AddServiceDiscovery();
                builder.Services.AddSingleton<IConfigChangeListener>(reloads)
                    .AddReverseProxy().LoadFromMemory([], clusters).AddServiceDiscoveryDestinationResolver();
                Type resolver = builder.Services.Last(static service => service.ServiceType == typeof(IDestinationResolver)).ImplementationType!;
                builder.Services.AddSingleton<IDestinationResolver>(
                    services => new DeferringResolver((IDestinationResolver)ActivatorUtilities.CreateInstance(services, resolver)));
            },
            static app => app.MapReverseProxy());
        ICoordinationClient client = fixture.ClientOf(gateway);

        for (int port = 1000; port < 1000 + Rounds; port++)
        {
            byte[] entry = Encoding.UTF8.GetBytes($$"""{"address":"127.0.0.1","port":{{port}}}""");
            await Task.WhenAll(names.Select(async name => await client.CreateOrSetAsync($"/services/{name}/one", entry, Cancellation)));
            await reloads.WaitForAsync($"http://127.0.0.1:{port}/");
        }
    }

    private sealed class Reloads : IConfigChangeListener
    {
        private readonly Channel<string[]> _addresses = Channel.CreateUnbounded<string[]>();

        public async Task WaitForAsync(string address)
        {
            Task applied = _addresses.Reader.ReadAllAsync(Cancellation)
                .FirstAsync(addresses => addresses.Count(other => other == address) == Services).AsTask();
            Exception? error = await Record.ExceptionAsync(() => applied.WaitAsync(Hang.Limit, Cancellation));
            Assert.True(error is null, $"YARP never loaded {address}. {error}");
        }

        public void ConfigurationApplied(IReadOnlyList<IProxyConfig> proxyConfigs) => _addresses.Writer.TryWrite(
            [.. proxyConfigs[0].Clusters.SelectMany(static cluster => cluster.Destinations!.Values).Select(static destination => destination.Address)]);

        public void ConfigurationApplyingFailed(IReadOnlyList<IProxyConfig> proxyConfigs, Exception exception) => _addresses.Writer.Complete(exception);

        public void ConfigurationLoadingFailed(IProxyConfigProvider configProvider, Exception exception) => _addresses.Writer.Complete(exception);

        public void ConfigurationLoaded(IReadOnlyList<IProxyConfig> proxyConfigs)
        {
        }
    }
}
