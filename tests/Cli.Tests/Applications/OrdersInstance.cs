using System.ComponentModel.DataAnnotations;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Cli.Tests.Applications;

/// <summary>An instance of the application <c>orders</c>, which loads <c>/config</c> and <c>/secrets</c> with the files from <c>app add</c>.</summary>
internal sealed class OrdersInstance : IAsyncDisposable
{
    private readonly IHost _host;

    public OrdersInstance(SecuredServer server, Action<CoordinationConfigurationSource>? configure = null)
    {
        string[] settings = [$"--Coordination:SettingsDirectory={server.PathOf("ensemble/apps/orders")}"];
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "orders", Args = settings });
        builder.Services.AddCoordination().UseTestClock()
            .AddConfiguration("/config", source =>
            {
                source.ConnectTimeout = Hang.Limit;
                configure?.Invoke(source);
            })
            .AddConfiguration("/secrets", static source => (source.ConnectTimeout, source.Optional) = (Hang.Limit, true))
            .AddLiveOptions<Shop>("Shop");
        _host = builder.Build();
    }

    public int Limit => _host.Services.GetRequiredService<IOptionsMonitor<Shop>>().CurrentValue.Limit;

    public ValueTask DisposeAsync() => ((IAsyncDisposable)_host).DisposeAsync();

    public sealed class Shop
    {
        [Range(0, 100)]
        public int Limit { get; set; }
    }
}
