using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Integrations.Tests;
using Coordination.OrleansSilo;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Messaging;

namespace Coordination.Integrations.Slow.Tests;

/// <summary>Real silos in their own processes, and a real Orleans client.</summary>
public sealed class OrleansClusterTests(ServerFixture fixture) : IClassFixture<ServerFixture>, IAsyncDisposable
{
    private readonly List<RunningProcess> _silos = [];

    [Fact]
    public async Task Grains_stay_callable_when_one_of_three_silos_is_killed()
    {
        RunningProcess victim = StartSilo("victim");
        RunningProcess leaver = StartSilo("leaver", "--Orleans:Clustering:ProviderType=Coordination");
        RunningProcess survivor = StartSilo("survivor");
        using IHost host = BuildClient(new() { ["Orleans:Clustering:ConnectionString"] = fixture.Server.ConnectionString });
        await Task.WhenAll(_silos.Select(static silo => silo.WaitForTextAsync("Silo started", Hang.Limit)));
        await host.StartAsync();
        IClusterClient cluster = host.Services.GetRequiredService<IClusterClient>();
        IGatewayListProvider gateways = host.Services.GetRequiredService<IGatewayListProvider>();
        Assert.Equal(3, (await gateways.GetGatewaysAsync()).Count);
        List<int> locations = [];
        await UntilAsync(async () =>
        {
            locations.Add(await LocateAsync(cluster, locations.Count));
            return locations.Count >= 12 && locations.Distinct().Count() == 3;
        });

        victim.Kill();

        await UntilAsync(async () => await StatusesAsync() == "leaver Active, survivor Active, victim Dead");
        Assert.Equal(2, (await gateways.GetGatewaysAsync()).Count);
        foreach (int location in await Task.WhenAll(locations.Select((_, grain) => LocateAsync(cluster, grain))))
            Assert.Contains(location, (int[])[leaver.Id, survivor.Id]);

        leaver.CloseInput();

        await UntilAsync(async () => await StatusesAsync() == "leaver Dead, survivor Active, victim Dead");
        Assert.All(await Task.WhenAll(locations.Select((_, grain) => LocateAsync(cluster, grain))), id => Assert.Equal(survivor.Id, id));
        await host.StopAsync();
    }

    [Fact]
    public async Task The_Orleans_ServiceKey_setting_selects_a_keyed_Coordination_client()
    {
        using IHost host = BuildClient(
            new() { ["Orleans:Clustering:ServiceKey"] = "zk" },
            services => services.AddKeyedCoordination("zk", ServerFixture.Options(fixture.Server.ConnectionString + "/empty")));

        Assert.Empty(await host.Services.GetRequiredService<IGatewayListProvider>().GetGatewaysAsync());
        Assert.NotEqual(0, host.Services.GetRequiredKeyedService<ICoordinationClient>("zk").Session.Id);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RunningProcess silo in _silos)
            await silo.DisposeAsync();
    }

    private static IHost BuildClient(Dictionary<string, string?> settings, Action<IServiceCollection>? configure = null)
    {
        settings["Orleans:ClusterId"] = "shop";
        settings["Orleans:Clustering:ProviderType"] = "Coordination";
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(settings);
        builder.Services.ConfigureAll<CoordinationOptions>(static options => options.OperationTimeout = Hang.Limit);
        builder.UseOrleansClient(static client => client
            .Configure<GatewayOptions>(static options => options.GatewayListRefreshPeriod = TimeSpan.FromSeconds(1))
            .Configure<ClientMessagingOptions>(static options => options.ResponseTimeout = TimeSpan.FromSeconds(5)));
        configure?.Invoke(builder.Services);
        return builder.Build();
    }

    /// <summary>Calls a grain with retries, because calls routed to a killed silo fail until Orleans declares the silo dead.</summary>
    private async Task<int> LocateAsync(IClusterClient cluster, int grain)
    {
        int processId = 0;
        Exception? failure = null;
        await Eventually.HoldsAsync(
            async () =>
            {
                failure = await Record.ExceptionAsync(async () => processId = await cluster.GetGrain<ILocationGrain>(grain).GetProcessIdAsync());
                return failure is null;
            },
            () => $"{failure}\n{Logs()}");
        return processId;
    }

    private Task UntilAsync(Func<Task<bool>> condition) => Eventually.HoldsAsync(condition, Logs);

    private string Logs() => string.Join('\n', _silos.Select(static silo => $"Silo {silo.Id}:\n{silo.Output}{silo.Error}"));

    private async Task<string> StatusesAsync()
    {
        await using CoordinationClient client = ServerFixture.Connect(fixture.Server.ConnectionString);
        ZnodeChildren table = await client.GetChildrenAsync("/shop");
        IReadOnlyList<Znode?> rows = await client.GetManyAsync([.. table.Names.Select(name => table.Path / name)]);
        return string.Join(
            ", ",
            rows.Select(static row => JsonNode.Parse(row!.ReadText())!)
                .Select(static row => $"{row["SiloName"]} {row["Status"]}")
                .Order(StringComparer.Ordinal));
    }

    private RunningProcess StartSilo(string name, params string[] settings)
    {
        RunningProcess silo = RunningProcess.Start(
            "dotnet",
            [
                Path.Combine(AppContext.BaseDirectory, "Coordination.OrleansSilo.dll"),
                $"--Coordination:ConnectionString={fixture.Server.ConnectionString}",
                $"--Coordination:OperationTimeout={Hang.Limit}",
                $"--Coordination:SessionTimeout={Hang.Limit}",
                $"--Orleans:Name={name}",
                "--Orleans:ClusterId=shop",
                $"--SiloPort={LoopbackPort.Free()}",
                $"--GatewayPort={LoopbackPort.Free()}",
                .. settings,
            ]);
        _silos.Add(silo);
        return silo;
    }
}
