using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using NSubstitute;

namespace Coordination.Recipes.Tests;

/// <summary>A registration without options gets its address and port from the application's web server.</summary>
public sealed class AutomaticUrlTests
{
    private readonly FakeLogCollector _log = new();

    [Theory]
    [InlineData("Development", RegistrationState.Registered)]
    [InlineData("Production", RegistrationState.Failed)]
    public async Task Loopback_address_of_Kestrel_is_registered_only_in_development(string environment, RegistrationState expected)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = environment });
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        builder.Logging.AddProvider(new FakeLoggerProvider(_log)).AddFilter("Microsoft", LogLevel.Error);
        builder.Services.AddCoordination(server.ConnectionString).UseTestClock().AddServiceRegistration("orders");
        await using WebApplication app = builder.Build();

        await app.StartAsync();
        RegistrationStatus status = await SettledAsync(app);

        Assert.Equal(expected, status.State);
        Assert.Equal(expected == RegistrationState.Registered ? new Uri(app.Urls.Single()) : null, status.Instance?.ToUri());
        Assert.Equal(expected == RegistrationState.Registered, _log.Problems().Length == 0);
        await app.StopAsync();
    }

    [Theory]
    [InlineData("Development", "stock.dev.localhost", null, null, "localhost")]
    [InlineData("Production", "stock.dev.localhost", null, null, null)]
    [InlineData("Development", "stock.dev.localhost", "stock.dev.localhost", null, "stock.dev.localhost")]
    [InlineData("Production", "stock.dev.localhost", "stock.dev.localhost", null, "stock.dev.localhost")]
    [InlineData("Development", "127.0.0.1", null, 5001, "127.0.0.1")]
    [InlineData("Production", "127.0.0.1", null, 5001, null)]
    [InlineData("Production", "127.0.0.1", "10.1.2.3", 5001, "10.1.2.3")]
    [InlineData("Production", "10.1.2.3", null, 5001, "10.1.2.3")]
    public async Task Outside_development_a_loopback_URL_is_registered_only_with_an_explicit_address(
        string environment, string host, string? address, int? port, string? expected)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = environment });
        builder.Logging.AddProvider(new FakeLoggerProvider(_log));

        // Kestrel cannot bind a name under .localhost to port 0, so the test uses a substitute.
        builder.Services.AddSingleton(ServerAt($"http://{host}:5001")).AddCoordination(server.ConnectionString).UseTestClock()
            .AddServiceRegistration("orders", options => (options.Address, options.Port) = (address, port));
        using IHost app = builder.Build();

        await app.StartAsync();
        RegistrationStatus status = await SettledAsync(app);
        await app.StopAsync();

        Assert.Equal(expected is null ? null : $"http://{expected}:5001/", status.Instance?.ToUri()?.AbsoluteUri);
        Assert.Equal(expected is null, status.Error?.Message.Contains("set Address", StringComparison.Ordinal) == true);
        Assert.Equal(expected is null, _log.Problems().Length > 0);
    }

    [Fact]
    public async Task Kestrel_endpoint_named_Http_is_registered_instead_of_one_that_sorts_before_it()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new() { EnvironmentName = "Development" });
        builder.Configuration["Kestrel:Endpoints:Http:Url"] = "http://127.0.0.1:0";
        builder.Configuration["Kestrel:Endpoints:Health:Url"] = "http://127.0.0.1:0";
        ListenOptions? http = null;
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel
            .Configure(builder.Configuration.GetSection("Kestrel")).Endpoint("Http", endpoint => http = endpoint.ListenOptions));
        builder.Services.AddCoordination(server.ConnectionString).UseTestClock().AddServiceRegistration("orders");
        await using WebApplication app = builder.Build();

        await app.StartAsync();
        RegistrationStatus status = await SettledAsync(app);
        await app.StopAsync();

        Assert.Equal(http!.IPEndPoint!.Port, status.Instance!.Port);
        Assert.Equal(["Health"], status.Instance.Endpoints.Keys);
    }

    [Theory]
    [InlineData("10.1.2.3", 8080, "http://10.1.2.3:8080")]
    [InlineData("localhost", null)]
    public async Task An_instance_hosted_outside_Kestrel_is_registered_even_without_a_port(string host, int? port, params string[] urls)
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new FakeLoggerProvider(_log));

        // An instance without a port must skip the drain delay, or the test would hang.
        builder.Services.AddSingleton(ServerAt(urls)).AddCoordination(server.ConnectionString).UseTestClock()
            .AddServiceRegistration("orders", options => options.DrainDelay = port is null ? TimeSpan.FromHours(1) : TimeSpan.Zero);
        using IHost app = builder.Build();

        await app.StartAsync();
        RegistrationStatus status = await SettledAsync(app);
        await app.StopAsync();

        Assert.Equal((RegistrationState.Registered, host, port), (status.State, status.Instance?.Address, status.Instance?.Port));
        Assert.Empty(_log.Problems());
    }

    [Theory]
    [InlineData("http://host")]
    [InlineData("host:8080")]
    [InlineData("host/api")]
    [InlineData(" host")]
    [InlineData("0.0.0.0")]
    [InlineData("[::]")]
    [InlineData("*")]
    public void Malformed_or_wildcard_address_is_rejected(string address)
    {
        string? violation = ServiceRegistrationRules.Violation(new() { Address = address, Port = 80 });

        Assert.StartsWith($"Address '{address}'", violation, StringComparison.Ordinal);
        Assert.Contains("for example", violation, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("orders_1", null)]
    [InlineData("orders-1.shop.example.", null)]
    [InlineData("10.0.0.1", null)]
    [InlineData("[fd00::1]", null)]
    [InlineData("fe80::1%eth0", null)]
    [InlineData("/run/orders.sock", "unix://{address}")]
    public void Valid_host_name_IP_address_or_socket_path_is_accepted(string address, string? uriSpec) =>
        Assert.Null(ServiceRegistrationRules.Violation(new() { Address = address, Port = 80, UriSpec = uriSpec }));

    [Fact]
    public void DrainDelay_or_ReadinessInterval_of_several_days_is_rejected()
    {
        TimeSpan days = TimeSpan.FromDays(5);

        Assert.Contains("00:00:05", ServiceRegistrationRules.Violation(new() { Port = 80, DrainDelay = days }), StringComparison.Ordinal);
        Assert.StartsWith(
            "ReadinessInterval",
            ServiceRegistrationRules.Violation(new() { Port = 80, ReadinessInterval = days }),
            StringComparison.Ordinal);
    }

    private static IServer ServerAt(params string[] urls)
    {
        var addresses = new ServerAddressesFeature();
        Array.ForEach(urls, addresses.Addresses.Add);
        var features = new FeatureCollection();
        features.Set<IServerAddressesFeature>(addresses);
        IServer web = Substitute.For<IServer>();
        web.Features.Returns(features);
        return web;
    }

    private static Task<RegistrationStatus> SettledAsync(IHost app) => app.Services.GetRequiredKeyedService<IServiceRegistration>("orders")
        .Status.FirstAsync(static status => status.State != RegistrationState.Pending).Timeout(Hang.Limit).ToTask();
}
