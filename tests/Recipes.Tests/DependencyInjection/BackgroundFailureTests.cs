using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;
using Polly;
using Polly.CircuitBreaker;

namespace Coordination.Recipes.Tests;

public sealed class BackgroundFailureTests : IAsyncLifetime
{
    private readonly FakeLogCollector _log = new();
    private readonly ObservedTimeProvider _clientClock = new();
    private EmbeddedServer _server = null!;
    private CoordinationClient _admin = null!;
    private IHost? _host;

    private ICoordinationClient Client => _host!.Services.GetRequiredService<ICoordinationClient>();

    public async ValueTask InitializeAsync()
    {
        _server = await EmbeddedServer.StartAsync(new() { TimeProvider = new FakeTimeProvider() });
        _admin = TestClient.Create(_server.ConnectionString);
    }

    public async ValueTask DisposeAsync()
    {
        await (_host?.StopAsync() ?? Task.CompletedTask);
        _host?.Dispose();
        await _admin.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Recipes_that_are_denied_access_degrade_health_with_their_paths_until_a_grant()
    {
        // The application will only be a follower, which must count as recovered too.
        await _admin.CreateAsync("/leader");
        await using ILeaderLatch other = _admin.CreateLeaderLatch("/leader");
        await using LeaderTerm term = await other.WaitForLeadershipAsync();
        string[] paths = ["/leader", "/services/shop", "/scheduled-jobs/report", "/cache", "/value", "/work/members"];
        foreach (string path in paths)
        {
            await _admin.CreateOrSetAsync(path, "text");
            await _admin.SetAclAsync(path, [new Acl(Permissions.Admin, "world", "anyone")]);
        }

        await Build(_server.ConnectionString).StartAsync();
        await using IZnodeCache cache = ForwardingClient.Wrap(Client).CreateCache("/cache");
        await using ISharedValue<string> value = Client.CreateSharedText("/value", "seed");
        using var stop = new CancellationTokenSource();
        Task partitions = Client.CreatePartitioner("/work", ["a"]).RunAsync((_, _) => stop.CancelAsync(), stop.Token);
        await UntilHealthAsync(HealthStatus.Degraded, [.. paths, "access is denied"]);

        foreach (string path in paths)
            await _admin.SetAclAsync(path, Acl.Open);

        await partitions.WaitAsync(Hang.Limit);
        await UntilHealthAsync(HealthStatus.Healthy);
        await UntilChildrenAsync("/services/shop", 1);
        await UntilChildrenAsync("/leader", 2);
        await RecipeFixture.UntilAsync(
            () => Task.FromResult(cache.Current.Freshness == Freshness.Live && value.Current.Value == "text"), "the copies are current");
        Assert.Equal(Freshness.Live, (await cache.GetAsync()).Freshness);
    }

    [Fact]
    public async Task Disposing_a_failing_recipe_restores_health()
    {
        await _admin.CreateAsync("/closed", options: new() { Acl = [new Acl(Permissions.Read, "world", "anyone")] });
        Build(_server.ConnectionString);
        await using (Client.CreateGroup("/closed").Join("member"))
            await UntilHealthAsync(HealthStatus.Degraded, "/closed/member");

        Assert.Empty(HealthProblem.Of(Client));
    }

    [Theory]
    [InlineData(typeof(FormatException))]
    [InlineData(typeof(OperationCanceledException))]
    [InlineData(typeof(ObjectDisposedException))]
    public async Task No_exception_type_ends_background_work(Type type)
    {
        var failure = (Exception)Activator.CreateInstance(type, "secret")!;
        var strategy = new ThrowingStrategy();
        await _admin.CreateAsync("/config");
        Build(_server.ConnectionString, builder => builder.AddConfiguration("/config").ConfigureCallRetry(pipeline => pipeline.AddStrategy(_ => strategy)));
        strategy.Failure = failure;
        await _host!.StartAsync();
        await _admin.CreateOrSetAsync("/config/Vat", "21");

        string description = await UntilHealthAsync(HealthStatus.Degraded, "/services/shop", "/scheduled-jobs/report", "/config", type.Name);
        strategy.Failure = null;

        await UntilRecoveredAsync();
        Assert.DoesNotContain("secret", description, StringComparison.Ordinal);
        Assert.Contains(_log.GetSnapshot(), record => record.Exception == failure && record.Level >= LogLevel.Warning);
    }

    [Fact]
    public async Task Everything_recovers_from_an_outage_that_opens_a_circuit_breaker()
    {
        await using var proxy = FaultProxy.Start(_server.ConnectionString);
        var breaker = new CircuitBreakerStrategyOptions
        {
            MinimumThroughput = 2,
            FailureRatio = 0.001,
            BreakDuration = TimeSpan.FromHours(1),
            ManualControl = new(),
            StateProvider = new(),
        };
        await _admin.CreateOrSetAsync("/config/Vat", "19");
        Build(proxy.ConnectionString, builder => builder.AddConfiguration("/config").ConfigureCallRetry(pipeline => pipeline.AddCircuitBreaker(breaker)));
        await _host!.StartAsync();
        await UntilChildrenAsync("/services/shop", 1);
        await UntilChildrenAsync("/leader", 1);
        SessionInfo session = Client.Session;

        proxy.RefusesConnections = true;
        proxy.CutAll();
        await _server.ExpireSessionAsync(session.Id);
        await _admin.CreateOrSetAsync("/config/Vat", "21");
        await _clientClock.AdvanceUntilAsync(
            Eventually.HoldsAsync(() => breaker.StateProvider.CircuitState == CircuitState.Open, _log.Text), TimeSpan.FromSeconds(10));
        proxy.RefusesConnections = false;
        await UntilHealthAsync(HealthStatus.Degraded, "Connected", "/services/shop", "/config", nameof(BrokenCircuitException));
        await breaker.ManualControl.CloseAsync();

        await UntilRecoveredAsync();

        // Stop while the proxy still runs. The job may be writing its record, and the client's stopped clock would never end that wait.
        await _host.StopAsync();
    }

    [Fact]
    public async Task Under_a_build_tool_the_application_writes_and_joins_nothing()
    {
        BuildTool.Simulated.Value = BuildTool.OpenApi;
        await using var proxy = FaultProxy.Start(_server.ConnectionString);
        Build(proxy.ConnectionString, static builder => builder.AddConfiguration("/config").PersistDataProtectionKeys()
            .Services.Configure<CoordinationOptions>(static options => options.WaitForConnectionAtStart = true));

        await _host!.StartAsync();
        await using (IPersistentNode member = Client.CreateGroup("/group").Join())
            await member.WaitUntilPresentAsync();
        await _host.StopAsync();

        Assert.Equal(0, proxy.AcceptedConnections);
    }

    private IHost Build(string address, Action<ICoordinationBuilder>? configure = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new FakeLoggerProvider(_log));
        builder.Configuration["ConnectionStrings:Coordination"] = address;
        ICoordinationBuilder coordination = builder.AddCoordination().UseTestClock(_clientClock).AddHealthCheck()
            .AddElectedService<Leader>("/leader")
            .AddScheduledJob("report", "0 2 * * *", static (_, _) => Task.CompletedTask)
            .AddServiceRegistration("shop", static options => (options.Address, options.Port, options.DrainDelay) = ("shop", 80, TimeSpan.Zero));
        configure?.Invoke(coordination);
        return _host = builder.Build();
    }

    private async Task UntilRecoveredAsync()
    {
        await Eventually.HoldsAsync(() => _host!.Services.GetRequiredService<IConfiguration>()["Vat"] == "21", _log.Text);
        await UntilChildrenAsync(RolloutPaths.Of(RolloutPaths.Status, "/config"), 1);
        await UntilChildrenAsync("/services/shop", 1);
        await UntilChildrenAsync("/scheduled-jobs/report/instances", 1);
        await UntilChildrenAsync("/leader", 1);
        await UntilHealthAsync(HealthStatus.Healthy);
    }

    private Task UntilChildrenAsync(ZnodePath path, int count) =>
        Eventually.HoldsAsync(async () => (await _admin.ExistsAsync(path))?.NumChildren == count, () => $"{path}\n{_log.Text()}");

    private async Task<string> UntilHealthAsync(HealthStatus status, params string[] words)
    {
        HealthReportEntry entry = default;
        await Eventually.HoldsAsync(
            async () =>
            {
                entry = (await _host!.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["coordination"];
                return entry.Status == status && words.All(word => entry.Description!.Contains(word, StringComparison.Ordinal));
            },
            () => $"{entry.Status}: {entry.Description}");
        return entry.Description!;
    }

    private sealed class Leader : ElectedBackgroundService
    {
        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
    }

    private sealed class ThrowingStrategy : ResilienceStrategy
    {
        public Exception? Failure { get; set; }

        protected override ValueTask<Outcome<TResult>> ExecuteCore<TResult, TState>(
            Func<ResilienceContext, TState, ValueTask<Outcome<TResult>>> callback, ResilienceContext context, TState state) =>
            Failure is { } failure ? Outcome.FromExceptionAsValueTask<TResult>(failure) : callback(context, state);
    }
}
