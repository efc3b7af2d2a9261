using System.ComponentModel.DataAnnotations;
using Autofac;
using Autofac.Extensions.DependencyInjection;
using Autofac.Features.ResolveAnything;
using Coordination.Client;
using Coordination.Recipes;
using Lamar.Microsoft.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Coordination.Frameworks.Tests;

public sealed class ContainerTests : ApplicationFixture
{
    public static MatrixTheoryData<Source, string> Containers => new([Source.JsonFile, Source.Server], ["Microsoft", "Autofac", "Lamar"]);

    [Theory, MemberData(nameof(Containers))]
    public async Task Each_options_interface_keeps_its_lifetime(Source source, string container)
    {
        await BuildAsync(source, ["Prices:Vat=19"], builder =>
            Use(container, builder).AddOptions<Prices>().BindConfiguration("Prices").ValidateDataAnnotations().ValidateOnStart());
        App.MapGet("/", static (HttpContext context) => string.Join(
            ' ',
            context.RequestServices.GetRequiredService<IOptions<Prices>>().Value.Vat,
            context.RequestServices.GetRequiredService<IOptionsSnapshot<Prices>>().Value.Vat,
            context.RequestServices.GetRequiredService<IOptionsMonitor<Prices>>().CurrentValue.Vat));
        await App.StartAsync();

        Assert.Equal("19 19 19", await GetAsync("/"));
        await ChangeAsync("Prices:Vat=21");
        await RespondsAsync("19 21 21", "/");
        await AssertQuietAsync();
    }

    [Theory, MemberData(nameof(Containers))]
    public async Task Options_whose_setup_reads_the_tenant_follow_every_change(Source source, string container)
    {
        await BuildAsync(source, ["Prices:Vat=19"], builder =>
            Use(container, builder).AddHttpContextAccessor().AddOptions<Prices>().BindConfiguration("Prices")
                .Configure<IHttpContextAccessor>(static (prices, http) => prices.Tenant = http.HttpContext!.Request.Query["tenant"]));
        App.MapGet("/", static (HttpContext context) => context.RequestServices.GetRequiredService<IOptionsSnapshot<Prices>>().Value.ToString());
        await App.StartAsync();

        Assert.Equal("north 19", await GetAsync("/?tenant=north"));
        for (int vat = 20; vat < 23; vat++)
        {
            await ChangeAsync($"Prices:Vat={vat}");
            Assert.Equal($"south {vat}", await GetAsync("/?tenant=south"));
            Assert.Equal($"north {vat}", await GetAsync("/?tenant=north"));
        }

        await AssertQuietAsync();
    }

    [Theory, MemberData(nameof(Containers))]
    public async Task Setup_of_options_that_are_read_once_runs_once(Source source, string container)
    {
        int runs = 0;
        await BuildAsync(source, ["Prices:Vat=19"], builder =>
            Use(container, builder).AddOptions<Prices>().BindConfiguration("Prices").Configure(_ => Interlocked.Increment(ref runs)));
        await App.StartAsync();

        Assert.Equal(0, runs);
        Assert.Equal(19, App.Services.GetRequiredService<IOptions<Prices>>().Value.Vat);
        await AssertQuietAsync();
        Assert.Equal(1, runs);
    }

    [Theory]
    [InlineData("Autofac", false)]
    [InlineData("Autofac", true)]
    [InlineData("Lamar", false)]
    [InlineData("Lamar", true)]
    public async Task IOptions_has_the_current_value_of_live_options(string container, bool readsBeforeStart)
    {
        await BuildAsync(Source.Server, ["Prices:Vat=19"], builder =>
        {
            Use(container, builder);
            builder.AddCoordination().AddLiveOptions<Prices>("Prices");
        });
        App.MapGet("/live", static (HttpContext context) => context.RequestServices.GetRequiredService<IOptionsSnapshot<Prices>>().Value.Vat);
        App.MapGet("/current", static (HttpContext context) => context.RequestServices.GetRequiredService<IOptions<Prices>>().Value.Vat);
        if (readsBeforeStart)
            Assert.Equal(19, App.Services.GetRequiredService<IOptions<Prices>>().Value.Vat);
        await App.StartAsync();
        Assert.Equal("19", await GetAsync("/live"));
        Assert.Equal("19", await GetAsync("/current"));

        await ChangeAsync("Prices:Vat=21");

        Assert.Equal(("21", "21"), (await GetAsync("/current"), await GetAsync("/live")));
        await AssertQuietAsync();
    }

    [Fact]
    public async Task An_endpoint_takes_its_lock_in_a_container_that_builds_unregistered_types()
    {
        await BuildAsync(Source.JsonFile, [], static builder =>
        {
            builder.Services.AddEmbeddedCoordinationServer();
            builder.AddCoordination();
            builder.Host.UseServiceProviderFactory(
                new AutofacServiceProviderFactory(static container => container.RegisterSource(new AnyConcreteTypeNotAlreadyRegisteredSource())));
            builder.Services.RemoveAll<TimeProvider>();
        });
        App.MapGet("/", static () => "done").RequireLock("orders", Hang.Limit);
        await App.StartAsync();

        Assert.Equal("done", await GetAsync("/"));
        Assert.Equal("done", await GetAsync("/"));
    }

    private static IServiceCollection Use(string container, WebApplicationBuilder builder)
    {
        if (container == "Autofac")
            builder.Host.UseServiceProviderFactory(new AutofacServiceProviderFactory());
        else if (container == "Lamar")
            builder.Host.UseLamar();
        return builder.Services;
    }

    public sealed class Prices
    {
        [Range(0, 100)]
        public int Vat { get; set; }

        public string? Tenant { get; set; }

        public override string ToString() => $"{Tenant} {Vat}";
    }
}
