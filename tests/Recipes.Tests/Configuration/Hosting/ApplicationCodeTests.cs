using System.ComponentModel.DataAnnotations;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>The application's own code runs when and as often as it would with a JSON file.</summary>
public sealed class ApplicationCodeTests : HostFixture
{
    private readonly AsyncLocal<string?> _tenant = new();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Loggers_are_created_from_the_stored_values(bool immediately)
    {
        await SetAsync("Sink", "stored");
        string? sink = null;

        using IHost host = BuildHost(builder => OnLoggerCreation(builder, values => sink = values["Sink"]), source => source.LoadImmediately = immediately);

        Assert.Equal("stored", sink);
        Assert.Contains("Loaded configuration", Log.Text(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Embedded_server_keeps_its_log_until_the_loggers_are_created_from_its_values()
    {
        using var data = new TempDirectory("embedded-");
        string? sink = null;
        for (int start = 0; start < 2; start++)
        {
            HostApplicationBuilder builder = NewBuilder("", "/config", builder => OnLoggerCreation(builder, values => sink = values["Sink"]));
            builder.Services.AddEmbeddedCoordinationServer(options => options.DataDirectory = data.Combine("data"));
            builder.Logging.AddFilter("Coordination.Server", LogLevel.Information);
            using IHost host = builder.Build();
            Assert.Contains(Log.GetSnapshot(clear: true), static line => line.Category!.StartsWith("Coordination.Server", StringComparison.Ordinal));
            await host.Services.GetRequiredService<IConfigurationWriter>().SetAsync("Sink", "stored");
        }

        Assert.Equal("stored", sink);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Invalid_log_level_at_startup_is_skipped_with_a_warning(bool hasOwnFactory)
    {
        await SetAsync("Logging:LogLevel:A", "hunter2");
        await SetAsync("Logging:LogLevel:B", "Debug");
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config");
        builder.Logging.AddConfiguration(builder.Configuration.GetSection("Logging"));
        if (hasOwnFactory)
            builder.Services.AddTransient(typeof(IOptionsFactory<>), typeof(OwnFactory<>));

        using IHost host = builder.Build();

        Assert.True(host.Services.GetRequiredService<ILoggerFactory>().CreateLogger("B").IsEnabled(LogLevel.Debug));
        Assert.Equal(RolloutState.Applied, (await ChangeAsync("Other", "1")).State);
        Assert.Contains("Logging:LogLevel:A is not a log level", Assert.Single(Log.Problems()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Options_whose_setup_needs_the_request_get_valid_changes()
    {
        using IHost host = await StartAsync(options => options.Configure(prices => prices.Name = _tenant.Value!.Trim()));
        Assert.Equal(19, Request(host).Vat);

        Assert.Equal(RolloutState.Applied, (await ChangeAsync("Prices:Vat", "21")).State);

        Assert.Equal(21, Request(host).Vat);
        Assert.Empty(Log.Problems());
    }

    [Fact]
    public async Task One_tenants_invalid_value_is_rejected_while_the_others_get_their_changes()
    {
        await SetAsync("b:Vat", "7");
        using IHost host = await StartAsync(options => options.Configure<IConfiguration>((prices, values) => values.Bind(_tenant.Value!, prices)));
        await ChangeAsync("b:Vat", "8");
        Assert.Equal((19, 8), (Request(host, "a").Vat, Request(host, "b").Vat));

        await SetAsync("b:Vat", "101");
        await ChangeAsync("a:Vat", "21");

        Assert.Equal((21, 8, 21), (Request(host, "a").Vat, Request(host, "b").Vat, Request(host, "a").Vat));
        Assert.Equal(HealthStatus.Degraded, await HealthAsync(host));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public async Task Setup_that_times_out_is_logged_and_retried(int timeouts, bool isLive)
    {
        var time = new ObservedTimeProvider();
        using IHost host = await StartAsync(
            options =>
            {
                options.PostConfigure(prices => _ = prices.Vat == 21 && Interlocked.Decrement(ref timeouts) >= 0 ? throw new TimeoutException("Slow vault.") : 0);
                if (isLive)
                    options.Services.AddCoordination().AddLiveOptions<Prices>("Prices");
            },
            time);
        int notified = Current<Prices>(host).Vat;
        using IDisposable? listener = host.Services.GetRequiredService<IOptionsMonitor<Prices>>().OnChange(prices => notified = prices.Vat);

        await SetAsync("Prices:Vat", "21");

        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => notified == 21, "the monitor has the new value");
        await RecipeFixture.UntilAsync(async () => await HealthAsync(host) == HealthStatus.Healthy, "the host is healthy");
        Assert.Contains("Slow vault.", Log.Text(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Monitor_recovers_after_a_dependency_was_down_during_a_change()
    {
        var time = new ObservedTimeProvider();
        bool isDown = false;
        using IHost host = await StartAsync(options => options.PostConfigure(prices => prices.Name = isDown ? throw new IOException() : ""), time);
        int notified = Current<Prices>(host).Vat;
        using IDisposable? listener = host.Services.GetRequiredService<IOptionsMonitor<Prices>>().OnChange(prices => notified = prices.Vat);
        isDown = true;
        await SetAsync("Prices:Vat", "21");
        await UntilAsync(() => Log.Text().Contains(nameof(IOException), StringComparison.Ordinal), "the failure is logged");

        isDown = false;

        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => notified == 21, "the monitor has the new value");
    }

    [Theory]
    [InlineData("Prices:Vat", true, 21)]
    [InlineData("Other", true, 19)]
    [InlineData("Other", false, 19)]
    public async Task One_timeout_during_a_change_does_not_break_the_monitor(string key, bool beforeBinding, int vat)
    {
        int timeouts = 0;
        using IHost host = await StartAsync(Step(beforeBinding, prices => prices.Name = timeouts-- > 0 ? throw new TimeoutException("Slow vault.") : ""));
        Assert.Equal(19, Current<Prices>(host).Vat);
        timeouts = 1;

        ConfigurationInstance instance = await ChangeAsync(key, "21");

        Assert.Equal((RolloutState.Applied, vat), (instance.State, Current<Prices>(host).Vat));
        Assert.Single(Log.Problems());
        Assert.Contains("Slow vault.", Log.Text(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Monitor_that_fails_while_requests_succeed_is_reported_and_retried(bool beforeBinding)
    {
        var time = new ObservedTimeProvider();
        bool needsRequest = false;
        using IHost host = await StartAsync(Step(beforeBinding, prices => prices.Name = needsRequest ? _tenant.Value ?? throw new IOException() : ""), time);
        int notified = Current<Prices>(host).Vat;
        using IDisposable? listener = host.Services.GetRequiredService<IOptionsMonitor<Prices>>().OnChange(prices => notified = prices.Vat);
        needsRequest = true;
        await SetAsync("Prices:Vat", "21");
        await UntilAsync(() => ConfigurationOf(host)["Prices:Vat"] == "21", "the change arrives");
        for (int request = 0; request < 3; request++)
        {
            await ReviewAsync();
            Assert.Equal(21, Request(host).Vat);
        }

        Task<ConfigurationInstance> settled = SettledAsync();
        await time.AdvanceUntilAsync(settled, StatusReporter.Interval);
        Assert.Equal(RolloutState.Applied, (await settled).State);
        Assert.Single((await settled).Warnings);
        needsRequest = false;

        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => notified == 21, "the monitor has the new value");

        Task ReviewAsync()
        {
            _tenant.Value = null;
            return Task.Run(HostConfiguration.FindIn(ConfigurationOf(host)).Single().Review);
        }
    }

    [Fact]
    public async Task Container_needs_no_keyed_lookup_with_a_null_key()
    {
        await WriteAsync("/config", "");
        HostApplicationBuilder builder = NewBuilder(Server.ConnectionString, "/config");
        for (int i = 0; i < builder.Services.Count; i++)
        {
            if (builder.Services[i] is { ImplementationFactory: { } create } service)
                builder.Services[i] = new(service.ServiceType, services => create(new WithoutKeys(services)), service.Lifetime);
        }

        using IHost host = builder.Build();
        await host.Services.GetRequiredService<IConfigurationWriter>().SetAsync("a", "1");

        await UntilAsync(() => ConfigurationOf(host)["a"] == "1", "the change arrives");
    }

    [Fact]
    public async Task Setup_of_options_that_are_read_once_runs_once_although_conversions_are_checked()
    {
        int connections = 0;
        using IHost host = await StartAsync(options => options.Configure(_ => connections++));
        Assert.Equal(19, host.Services.GetRequiredService<IOptions<Prices>>().Value.Vat);

        Assert.Equal(RolloutState.Applied, (await ChangeAsync("Other", "1")).State);
        Assert.Equal(RolloutState.Rejected, (await ChangeAsync("Prices:Vat", "21%")).State);

        Assert.Equal(1, connections);
    }

    [Theory]
    [InlineData("1", false)]
    [InlineData("x", true)]
    public async Task Text_that_the_application_parses_itself_is_not_rejected(string first, bool listsSection)
    {
        await SetAsync("Retry:Count", first);
        using IHost host = BuildHost(builder => builder.Services.AddOptions<Retry>().Configure<IConfiguration>(
            (retry, values) => retry.Count = (listsSection ? values.GetRequiredSection("Retry")["Count"] : values["Retry:Count"])!.Length));
        Assert.Equal(1, host.Services.GetRequiredService<IOptions<Retry>>().Value.Count);

        Assert.Equal(RolloutState.Applied, (await ChangeAsync("Retry:Count", "many")).State);
    }

    [Fact]
    public async Task Validators_services_are_not_created_during_Build()
    {
        await SetAsync("Prices:Vat", "19");
        List<int> table = [];
        using IHost host = BuildHost(builder => builder.Services.AddSingleton(_ => table.ToHashSet()).AddOptions<Prices>()
            .BindConfiguration("Prices").Validate<HashSet<int>>(static (prices, rates) => rates.Contains(prices.Vat)).ValidateOnStart());

        table.Add(19);
        await host.StartAsync();

        Assert.Equal(19, Request(host).Vat);
    }

    [Fact]
    public async Task Decoded_values_and_keys_of_other_code_cause_no_warning()
    {
        await SetAsync("Prices:Name", "c2hvcA==");
        await SetAsync("Prices:Hosts", "a,b");
        await SetAsync("Prices:Names:de", "Laden");
        await SetAsync("Prices:Endpoints:Http:Url", "http://localhost");
        using IHost host = await StartAsync(static options => options.PostConfigure<IConfiguration>(static (prices, values) =>
            (prices.Name, prices.Hosts) = (System.Text.Encoding.UTF8.GetString(Convert.FromBase64String(prices.Name!)), values["Prices:Hosts"]!.Split(','))));
        Assert.Equal("shop", Request(host).Name);

        Assert.Empty((await ChangeAsync("Prices:Hosts", "a,c")).Warnings);
        Assert.Empty(Log.Problems());
    }

    [Fact]
    public async Task Blocked_listener_is_reported_and_later_changes_still_arrive()
    {
        var time = new ObservedTimeProvider();
        using IHost host = await StartAsync(time: time);
        using var release = new ManualResetEventSlim();
        int notified = 0;
        using IDisposable? listener = host.Services.GetRequiredService<IOptionsMonitor<Prices>>().OnChange(prices =>
        {
            notified = prices.Vat;
            release.Wait(2 * Hang.Limit);
        });
        await SetAsync("Prices:Vat", "20");
        await UntilAsync(() => notified == 20, "the listener runs");
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));

        time.Advance(TimeSpan.FromSeconds(5));
        await SetAsync("Prices:Vat", "21");

        Assert.Equal(HealthStatus.Degraded, await HealthAsync(host));
        Assert.Contains("has blocked", Assert.Single(Log.Problems()), StringComparison.Ordinal);
        await UntilAsync(() => Request(host).Vat == 21, "requests get the next change");
        Assert.Equal(RolloutState.Unknown, Assert.Single(await ConfigurationRollout.GetInstancesAsync(Writer, "/config")).State);
        release.Set();
        await UntilAsync(() => notified == 21, "the listener catches up");

        // Windows refuses to replace a file that is being read, and the retry needs the clock.
        await time.AdvanceUntilAsync(TimeSpan.FromMilliseconds(100), () => Saved()["Prices:Vat"] == "21", "the value is saved");
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Applications_own_options_factory_stays_in_use(bool isLive)
    {
        await SetAsync("Prices:Vat", "19");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddTransient(typeof(IOptionsFactory<>), typeof(OwnFactory<>)).AddOptions<Prices>().BindConfiguration("Prices");
        ICoordinationBuilder coordination = builder.Services.AddCoordination(Server.ConnectionString).UseTestClock()
            .AddConfiguration("/config", static source => source.ConnectTimeout = Hang.Limit);
        if (isLive)
            coordination.AddLiveOptions<Prices>("Prices");

        using IHost host = builder.Build();

        Assert.Equal((19, "own"), (Current<Prices>(host).Vat, Current<Prices>(host).Name));
    }

    [Fact]
    public async Task Dictionary_whose_keys_the_binder_does_not_support_causes_one_warning()
    {
        using IHost host = await StartAsync(static options => options.ValidateOnStart());

        Assert.Equal("Prices:Customers", Assert.Single((await ChangeAsync($"Prices:Customers:{Guid.Empty}", "7")).Warnings).Key);
        await ChangeAsync("Other", "1");

        Assert.Empty(Current<Prices>(host).Customers);
        Assert.Contains("Guid keys", Assert.Single(Log.Problems()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Prices:Vat", false)]
    [InlineData("Prices:Retry:Count", false)]
    [InlineData("Prices:Retry:Count", true)]
    public async Task Invalid_value_that_was_stored_while_the_instance_was_down_does_not_break_its_start(string key, bool validatesOnStart)
    {
        using (IHost first = await StartAsync())
        {
            await ChangeAsync("Prices:Vat", "20");
            Request(first);
            await ChangeAsync("Banner", "Sale");
        }

        await SetAsync(key, "101");
        using IHost next = Build(options => _ = validatesOnStart ? options.ValidateOnStart() : options, time: null);
        await next.StartAsync();

        Assert.Equal((20, 0, "Sale"), (Request(next).Vat, Request(next).Retry.Count, Saved()["Banner"]));
        Assert.Equal(HealthStatus.Degraded, await HealthAsync(next));
    }

    [Fact]
    public async Task Changed_key_is_not_checked_until_options_are_created_from_it()
    {
        using IHost host = await StartAsync();
        await ChangeAsync("Routes:a:Policy", "Amdin");

        ConfigurationInstance instance = await ChangeAsync("Prices:Vat", "21");

        Assert.Equal((RolloutState.Applied, "Prices:Vat Routes:a:Policy"), (instance.State, string.Join(' ', instance.NotChecked)));
        Request(host);
        await RecipeFixture.UntilAsync(async () => (await SettledAsync()).NotChecked is ["Routes:a:Policy"], "the read is reported");
        Assert.Empty(Log.Problems());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task After_two_invalid_values_the_instance_uses_and_reports_the_last_good_one(bool isCheckedAtOnce)
    {
        using IHost host = await StartAsync(options => _ = isCheckedAtOnce ? options.ValidateOnStart() : options);
        long good = (await ChangeAsync("Prices:Vat", "21")).Zxid;
        await ChangeAsync("Prices:Vat", "101");
        await ChangeAsync("Prices:Vat", "102");

        Assert.Equal(21, Request(host).Vat);

        await RecipeFixture.UntilAsync(async () => (await SettledAsync()).State == RolloutState.Rejected, "the rejection is reported");
        Assert.Equal(good, (await SettledAsync()).LastGoodZxid);
    }

    private static void OnLoggerCreation(ICoordinationBuilder builder, Action<IConfiguration> read) => builder.Services.AddSingleton<ILoggerProvider>(services =>
    {
        read(services.GetRequiredService<IConfiguration>());
        return new FakeLoggerProvider();
    });

    private static Action<OptionsBuilder<Prices>> Step(bool beforeBinding, Action<Prices> step) => options => options.Services.Insert(
        beforeBinding ? 0 : options.Services.Count, ServiceDescriptor.Singleton<IConfigureOptions<Prices>>(new ConfigureOptions<Prices>(step)));

    private Prices Request(IHost host, string tenant = "a")
    {
        _tenant.Value = tenant;
        using IServiceScope scope = host.Services.CreateScope();
        return scope.ServiceProvider.GetRequiredService<IOptionsSnapshot<Prices>>().Value;
    }

    private Task<ConfigurationCommit> SetAsync(string key, string value) => new ConfigurationWriter(Writer, "/config").SetAsync(key, value);

    private async Task<ConfigurationInstance> SettledAsync() =>
        Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit));

    private async Task<ConfigurationInstance> ChangeAsync(string key, string value)
    {
        await SetAsync(key, value);
        return await SettledAsync();
    }

    private async Task<IHost> StartAsync(Action<OptionsBuilder<Prices>>? add = null, TimeProvider? time = null)
    {
        await SetAsync("Prices:Vat", "19");
        IHost host = Build(add ?? (static _ => { }), time);
        await host.StartAsync();
        return host;
    }

    private IHost Build(Action<OptionsBuilder<Prices>> add, TimeProvider? time) => BuildHost(
        builder => add(builder.Services.AddOptions<Prices>().BindConfiguration("Prices").ValidateDataAnnotations()),
        source => (source.FallbackFile, source.ReloadDelay, source.Dependencies.Time) = (Fallback, TimeSpan.Zero, time ?? TimeProvider.System));

    public sealed class Prices
    {
        [Range(0, 100)]
        public int Vat { get; set; }

        public string? Name { get; set; }

        public string[] Hosts { get; set; } = [];

        public Retry Retry { get; set; } = new();

        public Dictionary<Guid, int> Customers { get; } = [];
    }

    public sealed class Retry
    {
        [Range(0, 10)]
        public int Count { get; set; }
    }

    public sealed class OwnFactory<T>(IEnumerable<IConfigureOptions<T>> setups, IEnumerable<IPostConfigureOptions<T>> later) : OptionsFactory<T>(setups, later)
        where T : class
    {
        protected override T CreateInstance(string name) => new Prices { Name = "own" } as T ?? base.CreateInstance(name);
    }

    private sealed class WithoutKeys(IServiceProvider services) : IServiceProvider
    {
        public object? GetService(Type serviceType) => services.GetService(serviceType);
    }
}
