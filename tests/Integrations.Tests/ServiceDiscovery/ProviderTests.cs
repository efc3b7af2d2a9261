using System.Reactive.Linq;
using System.Reactive.Subjects;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.Time.Testing;
using NSubstitute;
using static Coordination.ServiceDiscovery.Tests.Fixture;

namespace Coordination.ServiceDiscovery.Tests;

/// <summary>Tests which endpoints .NET's service discovery resolves through the provider. The tests never connect to them.</summary>
public sealed class ProviderTests : IAsyncLifetime
{
    private static readonly ServiceInstance Plain = new() { Name = "stock", Id = "plain", Address = "plain.test", Port = 8080 };

    private Fixture _fixture = null!;

    public async ValueTask InitializeAsync() => _fixture = await StartAsync();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task The_URL_scheme_and_endpoint_name_select_the_matching_port_of_each_enabled_instance()
    {
        WebApplication caller = await StartCallerAsync();
        Dictionary<string, Uri> grpc = new() { ["Grpc"] = new("http://both.test:5001") };
        await _fixture.RegisterAsync(
            caller,
            Plain,
            Plain with { Id = "plain-restarted" },
            Plain with { Id = "both", Address = "both.test", SslPort = 8443, Endpoints = grpc },
            Plain with { Id = "v6", Address = "fd00::1%eth0" },
            Plain with { Id = "disabled", Address = "disabled.test", Enabled = false },
            Plain with { Id = "portless", Address = "portless.test", Port = null },
            Plain with { Id = "invalid", Address = "a/b" });
        await _fixture.ClientOf(caller).CreateAsync("/services/stock/broken", "{"u8.ToArray());
        await _fixture.ClientOf(caller).CreateAsync(
            "/services/stock/spring",
            """{"address":"spring.test","port":1,"payload":{"metadata":{"instance_status":"OUT_OF_SERVICE"}}}"""u8.ToArray());

        await ResolvesAsync(caller, "https+http://stock", "https://both.test:8443/");
        await ResolvesAsync(caller, "stock", "https://both.test:8443/");
        await ResolvesAsync(caller, "http://stock", "http://both.test:8080/", "http://plain.test:8080/", "http://[fd00::1]:8080/");
        await ResolvesAsync(caller, "https://stock", "https://both.test:8443/");
        await ResolvesAsync(caller, "http://_grpc.stock", "http://both.test:5001/");
        await ResolvesAsync(caller, "https+http://_grpc.stock", "http://both.test:5001/");
        await ResolvesAsync(caller, "https+http://_https.stock", "https://both.test:8443/");
        await ResolvesAsync(caller, "http://_admin.stock", "stock:80");
        Microsoft.Extensions.ServiceDiscovery.ServiceEndpoint endpoint =
            Assert.Single((await ResolveAsync(caller, "https://stock")).Endpoints);
        Assert.Equal("both", endpoint.Features.Get<ServiceInstance>()?.Id);
    }

    [Fact]
    public async Task Schemes_that_the_application_forbids_are_not_used()
    {
        WebApplication caller = await StartCallerAsync(static builder => builder.Services.Configure<ServiceDiscoveryOptions>(
            static options => (options.AllowAllSchemes, options.AllowedSchemes) = (false, ["https"])));
        await _fixture.RegisterAsync(caller, Plain, Plain with { Id = "secure", Address = "secure.test", SslPort = 8443 });

        await ResolvesAsync(caller, "https+http://stock", "https://secure.test:8443/");
    }

    [Fact]
    public async Task Addresses_from_the_Services_configuration_section_are_used_until_an_instance_registers()
    {
        WebApplication caller = await StartCallerAsync(static builder => builder.Configuration["Services:stock:http:0"] = "http://set.test:1");
        Assert.Equal(["http://set.test:1/"], await AddressesAsync(caller, "https+http://stock"));

        await _fixture.RegisterAsync(caller, Plain);

        await ResolvesAsync(caller, "https+http://stock", "http://plain.test:8080/");
    }

    [Fact]
    public async Task Services_resolve_without_an_IConfiguration_in_the_service_collection()
    {
        await using ServiceProvider services = _fixture.AddClient(new ServiceCollection())
            .AddServiceDiscovery(static options => options.InitialLookupTimeout = Hang.Limit).Services.BuildServiceProvider();

        ServiceEndpointSource source = await services.GetRequiredService<ServiceEndpointResolver>().GetEndpointsAsync("http://stock", Cancellation);

        Assert.Equal("stock:80", Assert.Single(source.Endpoints).ToString());
    }

    [Fact]
    public async Task Resolution_works_with_a_keyed_client_a_custom_base_path_and_a_capitalized_service_name()
    {
        WebApplication caller = await _fixture.StartAsync(builder => builder.Services
            .AddKeyedCoordination("other", _fixture.ConfigureClient)
            .AddServiceDiscovery().AddServiceDiscovery().AddServiceDirectory(static options => options.BasePath = "/shop"));
        await caller.Services.GetRequiredKeyedService<ICoordinationClient>("other").CreateAsync(
            "/shop/Stock/one", """{"address":"one.test","port":1}"""u8.ToArray(), new() { CreateParents = true });

        await ResolvesAsync(caller, "http://stock", "http://one.test:1/");
    }

    [Fact]
    public async Task A_registered_service_cannot_override_an_ordinary_host_name()
    {
        WebApplication caller = await StartCallerAsync();
        await _fixture.RegisterAsync(caller, Plain with { Name = "api.shop.test" }, Plain with { Name = "localhost" }, Plain);
        await ResolvesAsync(caller, "http://stock", "http://plain.test:8080/");

        await ResolvesAsync(caller, "https+http://api.shop.test", "http://plain.test:8080/");
        Assert.Equal(["api.shop.test:80"], await AddressesAsync(caller, "http://api.shop.test"));
        Assert.Equal(["localhost:80"], await AddressesAsync(caller, "http://localhost"));
        Assert.Equal(["stock:81"], await AddressesAsync(caller, "http://stock:81"));
    }

    [Fact]
    public async Task Resolving_an_ordinary_host_name_does_not_wait_for_an_ensemble_that_is_down()
    {
        await _fixture.Server.StopAsync(Cancellation);
        WebApplication caller = await StartCallerAsync(timeout: TimeSpan.FromHours(1));

        Assert.Equal(["api.shop.test:443"], await AddressesAsync(caller, "https://api.shop.test"));
        Assert.Equal(["intranet:8080"], await AddressesAsync(caller, "http://intranet:8080"));
        Assert.Equal(["[::1]:80"], await AddressesAsync(caller, "http://[::1]"));
    }

    [Fact]
    public async Task An_application_started_during_an_outage_resolves_services_once_the_outage_ends()
    {
        await _fixture.Server.StopAsync(Cancellation);
        WebApplication caller = await StartCallerAsync(timeout: TimeSpan.FromMilliseconds(50));
        Assert.Equal(["stock:80"], await AddressesAsync(caller, "http://stock"));

        await _fixture.Server.RestartAsync(Cancellation);
        await _fixture.RegisterAsync(caller, Plain);

        await ResolvesAsync(caller, "http://stock", "http://plain.test:8080/");
    }

    [Fact]
    public async Task Last_known_instances_are_used_during_an_outage_and_updates_resume_afterwards()
    {
        WebApplication caller = await StartCallerAsync();
        await _fixture.RegisterAsync(caller, Plain);
        await ResolvesAsync(caller, "http://stock", "http://plain.test:8080/");
        Task suspended = _fixture.ClientOf(caller).SessionChanges
            .FirstAsync(static change => change.State == SessionState.Suspended).Timeout(Hang.Limit).ToTask();

        await _fixture.Server.StopAsync(Cancellation);
        await suspended;

        // This address was never resolved before, so the framework has no cached result for it.
        Assert.Equal(["http://plain.test:8080/"], await AddressesAsync(caller, "https+http://stock"));
        await _fixture.Server.RestartAsync(Cancellation);
        await _fixture.RegisterAsync(caller, Plain with { Id = "second", Port = 2 });
        await ResolvesAsync(caller, "http://stock", "http://plain.test:8080/", "http://plain.test:2/");
    }

    [Fact]
    public async Task Only_registered_services_are_watched()
    {
        await using ServiceProvider services = _fixture.AddClient(new ServiceCollection()).Services.BuildServiceProvider();
        ICoordinationClient client = services.GetRequiredService<ICoordinationClient>();
        await client.CreateAsync("/services/stock", Array.Empty<byte>(), new() { CreateParents = true });
        using BehaviorSubject<ServiceSnapshot> stock = new(new("stock", [], 0, Freshness.Live));
        IServiceDirectory directory = Substitute.For<IServiceDirectory>();
        directory.Observe("stock").Returns(stock);
        using ServiceCatalog catalog = new(client, directory, new("/services", Hang.Limit, TimeProvider.System, NullLogger.Instance));

        for (int i = 0; i < 1000; i++)
        {
            await catalog.GetInstancesAsync($"host{i}", static _ => { }, Cancellation);
            await catalog.GetInstancesAsync("stock", static _ => { }, Cancellation);
        }

        Assert.Single(directory.ReceivedCalls());
        Assert.True(stock.HasObservers);
        await client.DeleteAsync("/services/stock");
        await Eventually.HoldsAsync(() => !stock.HasObservers, static () => "the deleted service is still watched");
    }

    [Fact]
    public async Task Lookup_falls_back_to_the_host_name_until_the_client_gets_permission_to_read_the_service_registry()
    {
        await using ServiceProvider services = _fixture.AddClient(new ServiceCollection()).Services.BuildServiceProvider();
        ICoordinationClient client = services.GetRequiredService<ICoordinationClient>();
        await client.CreateAsync("/services/stock/one", """{"address":"one.test","port":1}"""u8.ToArray(), new() { CreateParents = true });
        await client.SetAclAsync("/services", [new(Permissions.Admin, "world", "anyone")]);
        WebApplication caller = await StartCallerAsync();
        Assert.Equal(["stock:80"], await AddressesAsync(caller, "http://stock"));

        await client.SetAclAsync("/services", [new(Permissions.All, "world", "anyone")]);

        await ResolvesAsync(caller, "http://stock", "http://one.test:1/");
    }

    [Fact]
    public async Task Service_watch_that_fails_with_NoAuth_is_retried_after_a_second_even_if_the_application_clock_is_frozen()
    {
        ObservedTimeProvider time = new();
        IServiceDirectory directory = Substitute.For<IServiceDirectory>();
        directory.Observe("stock").Returns(
            Observable.Throw<ServiceSnapshot>(new CoordinationException(Protocol.ErrorCode.NoAuth, "Denied.")),
            Observable.Return<ServiceSnapshot>(new("stock", [Plain], 0, Freshness.Live)));
        WatchSettings settings = new("/services", Hang.Limit, new FakeTimeProvider(), NullLogger.Instance) { RetryTime = time };
        using ServiceWatch watch = new(directory, "stock", settings);
        Assert.Empty(watch.Read().Instances);

        await time.AdvanceToTimerAsync(TimeSpan.FromSeconds(1));

        await Eventually.HoldsAsync(() => watch.Read().Instances.Count == 1, static () => "the watch did not recover");
    }

    [Fact]
    public void Empty_instance_list_right_after_an_outage_takes_effect_only_after_a_delay()
    {
        FakeTimeProvider time = new();
        using BehaviorSubject<ServiceSnapshot> stock = new(new("stock", [Plain], 0, Freshness.Live));
        IServiceDirectory directory = Substitute.For<IServiceDirectory>();
        directory.Observe("stock").Returns(stock);
        using ServiceWatch watch = new(directory, "stock", new("/services", Hang.Limit, time, NullLogger.Instance));

        stock.OnNext(stock.Value with { Freshness = Freshness.Resynced });
        stock.OnNext(new("stock", [], 0, Freshness.Live));
        Assert.Equal([Plain], watch.Read().Instances);

        time.Advance(TimeSpan.FromSeconds(10));
        Assert.Empty(watch.Read().Instances);
    }

    [Fact]
    public async Task HasChanged_becomes_true_only_after_the_change_callbacks_have_run()
    {
        ChangeSignal signal = new();
        TaskCompletionSource<bool> seenByCallback = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable registration = signal.RegisterChangeCallback(_ => seenByCallback.SetResult(signal.HasChanged), null);

        signal.Raise();

        Assert.False(await seenByCallback.Task.WaitAsync(Hang.Limit, Cancellation));
        await Eventually.HoldsAsync(() => signal.HasChanged, static () => "HasChanged is still false");
    }

    [Theory]
    [InlineData(null, 3)]
    [InlineData(0, 0)]
    public void DrainDelay_defaults_to_three_seconds_and_can_be_overridden(int? configured, int expected)
    {
        ServiceCollection services = new();
        _fixture.AddClient(services)
            .AddServiceRegistration("stock", options => options.DrainDelay = configured is { } s ? TimeSpan.FromSeconds(s) : options.DrainDelay)
            .AddServiceDiscovery();
        using ServiceProvider provider = services.BuildServiceProvider();

        Assert.Equal(expected, provider.GetRequiredService<IOptionsMonitor<ServiceRegistrationOptions>>().Get("stock").DrainDelay.TotalSeconds);
    }

    [Fact]
    public async Task A_lookup_timeout_of_several_days_is_rejected_at_startup()
    {
        var error = await Assert.ThrowsAsync<OptionsValidationException>(() => StartCallerAsync(timeout: TimeSpan.FromDays(5)));

        Assert.Contains("00:00:05", error.Message, StringComparison.Ordinal);
    }

    private static Task<ServiceEndpointSource> ResolveAsync(WebApplication caller, string address) =>
        caller.Services.GetRequiredService<ServiceEndpointResolver>().GetEndpointsAsync(address, Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);

    private static async Task<IEnumerable<string?>> AddressesAsync(WebApplication caller, string address) =>
        (await ResolveAsync(caller, address)).Endpoints.Select(static endpoint => endpoint.ToString());

    /// <summary>
    /// Waits until the address resolves to the expected endpoints. Like YARP, it resolves again only when the change token fires.
    /// </summary>
    private static async Task ResolvesAsync(WebApplication caller, string address, params string[] expected)
    {
        while (true)
        {
            ServiceEndpointSource source = await ResolveAsync(caller, address);
            string?[] actual = [.. source.Endpoints.Select(static endpoint => endpoint.ToString())];
            if (expected.SequenceEqual(actual))
                return;

            TaskCompletionSource changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
            using IDisposable registration = source.ChangeToken.RegisterChangeCallback(_ => changed.TrySetResult(), null);
            await Eventually.HoldsAsync(() => changed.Task.IsCompleted, () => $"{address} still resolves to {string.Join(", ", actual)}");
        }
    }

    private Task<WebApplication> StartCallerAsync(Action<WebApplicationBuilder>? configure = null, TimeSpan? timeout = null) =>
        _fixture.StartAsync(builder =>
        {
            _fixture.AddClient(builder.Services).AddServiceDiscovery(options => options.InitialLookupTimeout = timeout ?? Hang.Limit);
            configure?.Invoke(builder);
        });
}
