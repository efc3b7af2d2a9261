using Coordination.Client;
using Coordination.Recipes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Testing;

/// <summary>
/// Three applications that load configuration from <c>/config</c>. The first accepts any <c>Prices:Vat</c>, the second requires a number,
/// and the third can be disconnected.
/// </summary>
internal sealed class ThreeHosts(string server) : IAsyncDisposable
{
    private readonly List<IHost> _hosts = [];

    /// <summary>The proxy through which the third application connects.</summary>
    public FaultProxy Link { get; } = FaultProxy.Start(server);

    /// <summary>Adds further options to each application.</summary>
    public Action<ICoordinationBuilder>? AddOptions { get; init; }

    /// <summary>Starts the applications and waits until each reports that it has applied the configuration.</summary>
    public async Task StartAsync(ICoordinationClient observer)
    {
        await StartAsync<TextPrices>("lenient", server);
        await StartAsync<NumericPrices>("strict", server);
        await StartAsync<TextPrices>("remote", Link.ConnectionString);
        await Eventually.HoldsAsync(
            async () => (await ConfigurationRollout.GetInstancesAsync(observer, "/config")).Count(static i => i.State == RolloutState.Applied) == 3,
            static () => "The applications do not report.");
    }

    public async ValueTask DisposeAsync()
    {
        Link.Heal();
        foreach (IHost host in _hosts)
        {
            await host.StopAsync();
            await ((IAsyncDisposable)host).DisposeAsync();
        }

        await Link.DisposeAsync();
    }

    private async Task StartAsync<T>(string name, string connectionString)
        where T : class, new()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = name, EnvironmentName = Environments.Development });
        builder.Configuration["ConnectionStrings:Coordination"] = connectionString;
        builder.Configuration["Coordination:SessionTimeout"] = "00:01:00";
        ICoordinationBuilder coordination = builder.AddCoordination();
        coordination.AddConfiguration("/config", static source => source.ConnectTimeout = Hang.Limit).AddLiveOptions<T>("Prices");
        AddOptions?.Invoke(coordination);
        _hosts.Add(builder.Build());
        await _hosts[^1].StartAsync();
    }

    public sealed class TextPrices
    {
        public string? Vat { get; set; }
    }

    public sealed class NumericPrices
    {
        public int Vat { get; set; }
    }
}
