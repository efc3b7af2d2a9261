using Autofac;
using Autofac.Extensions.DependencyInjection;
using Autofac.Features.ResolveAnything;
using Coordination.AspNetCore;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Server;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Coordination.Frameworks.Tests;

/// <summary>With this source, Autofac builds any class that is requested but not registered, even for an optional lookup.</summary>
public sealed class ImplicitRegistrationTests : ApplicationFixture
{
    [Fact]
    public async Task Configuration_needs_no_live_options()
    {
        await StartAsync(Source.Server, static _ => { });

        await AssertQuietAsync();
    }

    [Fact]
    public async Task Live_options_need_no_stored_configuration()
    {
        await StartAsync(Source.JsonFile, static builder => Embedded(builder).AddLiveOptions<ContainerTests.Prices>("Prices"));

        Assert.Equal(19, App.Services.GetRequiredService<IOptions<ContainerTests.Prices>>().Value.Vat);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_health_check_of_jobs_works_with_and_without_a_job(bool hasJob)
    {
        await StartAsync(Source.JsonFile, builder =>
        {
            ICoordinationBuilder coordination = Embedded(builder).AddScheduledJobsHealthCheck();
            if (hasJob)
                coordination.AddScheduledJob("report", "0 0 1 1 *", static (_, _) => Task.CompletedTask);
        });

        HealthReport health = await App.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancellation);

        Assert.Equal(!hasJob, health.Entries["scheduled-jobs"].Description == "The client has no scheduled jobs.");
        if (hasJob)
            Assert.NotNull(App.Services.GetRequiredService<ScheduledJobManager>());
    }

    [Fact]
    public async Task A_keyed_client_needs_no_default_client()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await StartAsync(Source.JsonFile, builder => builder.Services.AddKeyedCoordination("zk", options => options.ConnectionString = server.ConnectionString));

        Assert.NotNull(await App.Services.GetRequiredKeyedService<ICoordinationClient>("zk").ExistsAsync("/"));
    }

    [Fact]
    public async Task Service_discovery_accepts_a_directory_without_a_registered_client()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using ServiceProvider other = new ServiceCollection().AddCoordination(server.ConnectionString).AddServiceDirectory().Services.BuildServiceProvider();
        await StartAsync(Source.JsonFile, builder =>
            builder.Services.AddSingleton(other.GetRequiredService<IServiceDirectory>()).AddHttpClient("orders").AddCoordinationServiceDiscovery());

        using HttpClient client = App.Services.GetRequiredService<IHttpClientFactory>().CreateClient("orders");
    }

    [Fact]
    public async Task A_locked_action_without_a_client_names_the_missing_call()
    {
        await StartAsync(Source.JsonFile, static _ => { });

        Assert.Equal("500", await GetAsync("/locked"));
        Assert.Contains(Warnings, static warning => warning.Contains("Call builder.AddCoordination()", StringComparison.Ordinal));
    }

    [Fact]
    public Task A_hosted_server_starts_without_a_choice_of_when() => StartAsync(Source.JsonFile, builder => builder.Services.AddCoordinationServer(options =>
    {
        options.DataDirectory = Files.Combine("data");
        options.Port = 0;
    }));

    private static ICoordinationBuilder Embedded(WebApplicationBuilder builder)
    {
        builder.Services.AddEmbeddedCoordinationServer();
        return builder.AddCoordination();
    }

    private async Task StartAsync(Source source, Action<WebApplicationBuilder> configure)
    {
        await BuildAsync(source, ["Prices:Vat=19"], configure + (static builder =>
        {
            builder.Services.AddControllers();
            builder.Host.UseServiceProviderFactory(
                new AutofacServiceProviderFactory(static container => container.RegisterSource(new AnyConcreteTypeNotAlreadyRegisteredSource())));
        }));
        App.MapControllers();
        await App.StartAsync();
    }
}

public sealed class LockedController : ControllerBase
{
    [HttpGet("/locked"), RequireLock("orders")]
    public IActionResult Get() => Ok();
}
