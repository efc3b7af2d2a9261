using System.Net;
using System.Reactive.Linq;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Shop.Tests;

/// <summary>Runs two instances of the application against one embedded server.</summary>
public sealed class ShopTests : IAsyncLifetime
{
    private EmbeddedServer _server = null!;
    private ShopInstance _first = null!;
    private ShopInstance _second = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await EmbeddedServer.StartAsync();
        _first = new(_server.ConnectionString);
        _second = new(_server.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        await _first.DisposeAsync();
        await _second.DisposeAsync();
        await _server.DisposeAsync();
        Assert.Empty(_first.Errors.Concat(_second.Errors));
    }

    [Fact]
    public async Task Test_host_needs_no_stored_configuration_in_any_environment()
    {
        using HttpClient client = _first.WithWebHostBuilder(static web => web.UseEnvironment("Staging")).CreateClient();

        Assert.Equal("19", await client.GetStringAsync("/vat"));
    }

    [Fact]
    public async Task Test_host_gets_its_own_server_even_if_a_variable_names_its_environment()
    {
        string? earlier = Environment.GetEnvironmentVariable("ASPNETCORE_ENVIRONMENT");
        Environment.SetEnvironmentVariable("ASPNETCORE_ENVIRONMENT", "Test");
        try
        {
            IServiceProvider isolated = _first.WithWebHostBuilder(static web =>
                web.UseEnvironment("Test").ConfigureServices(static services => services.AddEmbeddedCoordinationServer())).Services;

            await using IDistributedLockHandle shared = await Order(_second.Services).AcquireAsync();
            await using IDistributedLockHandle? own = await Order(isolated).TryAcquireAsync();
            Assert.NotNull(own);
        }
        finally
        {
            Environment.SetEnvironmentVariable("ASPNETCORE_ENVIRONMENT", earlier);
        }

        static IDistributedLock Order(IServiceProvider services) =>
            services.GetRequiredService<IDistributedLockProvider>().CreateLock("orders/7");
    }

    [Fact]
    public async Task Order_that_one_instance_has_locked_cannot_be_paid_on_the_other()
    {
        using HttpClient second = _second.CreateClient();
        IDistributedLock order = _first.Services.GetRequiredService<IDistributedLockProvider>().CreateLock("orders/7");

        await using (await order.AcquireAsync())
        {
            using HttpResponseMessage refused = await second.PostAsync("/orders/007/pay", null);
            Assert.Equal(HttpStatusCode.Conflict, refused.StatusCode);
            Assert.Equal("application/problem+json", refused.Content.Headers.ContentType?.MediaType);
            Assert.Equal(HttpStatusCode.OK, (await second.PostAsync("/orders/8/pay", null)).StatusCode);
        }

        Assert.Equal(HttpStatusCode.OK, (await second.PostAsync("/orders/7/pay", null)).StatusCode);
    }

    [Fact]
    public async Task Valid_setting_applies_on_the_other_instance_and_an_invalid_one_only_degrades_its_health()
    {
        using HttpClient first = _first.CreateClient();
        using HttpClient second = _second.CreateClient();

        await first.PutAsync("/vat/21", null);
        await _second.Services.GetRequiredService<IObservable<Prices>>().FirstAsync(static p => p.Vat == 21).Timeout(Hang.Limit);
        Assert.Equal(("21", "Healthy"), (await second.GetStringAsync("/vat"), await second.GetStringAsync("/health")));

        await first.PutAsync("/vat/2l", null);
        await _second.WaitForLogAsync("configuration for Prices is invalid");
        Assert.Equal(("21", "Degraded"), (await second.GetStringAsync("/vat"), await second.GetStringAsync("/health")));
    }

    [Fact]
    public async Task Second_instance_takes_over_announcing_VAT_changes_when_the_leader_stops()
    {
        using HttpClient first = _first.CreateClient();
        await _first.WaitForLogAsync("VAT is 19%");
        using HttpClient second = _second.CreateClient();
        Task<string> secondAnnounces = _second.WaitForLogAsync("VAT is 7%");

        await second.PutAsync("/vat/7", null);
        await _first.WaitForLogAsync("VAT is 7%");
        Assert.False(secondAnnounces.IsCompleted);

        await _first.DisposeAsync();
        await secondAnnounces;
    }

    [Fact]
    public async Task Calls_by_service_name_reach_both_instances()
    {
        // The instances call each other, so they need real ports.
        _first.UseKestrel(0);
        _second.UseKestrel(0);
        using HttpClient first = _first.CreateClient();
        using HttpClient second = _second.CreateClient();
        await _first.Services.GetRequiredService<IServiceDirectory>().Observe("shop")
            .FirstAsync(static snapshot => snapshot.Instances.Count == 2).Timeout(Hang.Limit);

        string[] ports = [await first.GetStringAsync("/call"), await first.GetStringAsync("/call")];

        Assert.Equivalent(new[] { $"{first.BaseAddress!.Port}", $"{second.BaseAddress!.Port}" }, ports, strict: true);
    }

    [Fact]
    public async Task Instance_without_a_connection_string_runs_an_embedded_server()
    {
        await using var alone = new ShopInstance(connectionString: null);
        using HttpClient http = alone.CreateClient();

        await http.PutAsync("/vat/5", null);

        await alone.WaitForLogAsync("VAT is 5%");
        Assert.Empty(alone.Errors);
    }
}
