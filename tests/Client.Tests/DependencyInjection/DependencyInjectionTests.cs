using System.Collections.Concurrent;
using System.Diagnostics;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Client.Tests;

public sealed class DependencyInjectionTests(EmbeddedServerFixture server) : IClassFixture<EmbeddedServerFixture>
{
    [Fact]
    public async Task Adding_the_client_twice_registers_it_once_and_merges_the_options()
    {
        var services = new ServiceCollection();
        services.AddCoordination(server.ConnectionString);
        services.AddCoordination(options => options.SessionTimeout = TimeSpan.FromSeconds(7)).UseTestClock();
        await using ServiceProvider provider = services.BuildServiceProvider();

        var client = provider.GetRequiredService<ICoordinationClient>();
        SessionInfo session = await client.ConnectAsync(Cancellation);

        Assert.Single(provider.GetServices<ICoordinationClient>());
        Assert.Equal(TimeSpan.FromSeconds(7), session.Timeout);
    }

    [Fact]
    public async Task Disposing_the_service_provider_synchronously_closes_the_client()
    {
        var services = new ServiceCollection();
        services.AddCoordination(server.ConnectionString);
        ServiceProvider provider = services.BuildServiceProvider();
        var client = provider.GetRequiredService<ICoordinationClient>();

        provider.Dispose();

        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await client.TryGetAsync("/x", Cancellation));
    }

    [Fact]
    public async Task Invalid_options_bound_from_configuration_are_rejected_at_startup()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Zk:ConnectionString"] = "h:0",
            ["Zk:SessionTimeout"] = "00:00:00.010",
            ["Zk:LostSafetyMargin"] = "00:00:05",
            ["Zk:Credentials:0:Data"] = "u:p",
        });
        builder.Services.AddCoordination(builder.Configuration.GetSection("Zk"));
        using IHost host = builder.Build();

        var error = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync(Cancellation));

        Assert.Equal(3, error.Failures.Count());
    }

    [Fact]
    public async Task Startup_without_a_connection_string_fails_and_names_the_cause()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddCoordination();
        using IHost host = builder.Build();

        var error = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync(Cancellation));

        Assert.Contains("no embedded server is registered", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_keyed_client_connects_once_the_ICoordinationEndpoint_registered_with_the_same_key_is_ready()
    {
        var endpoint = new Endpoint(server.ConnectionString);
        var services = new ServiceCollection();
        services.AddKeyedSingleton<ICoordinationEndpoint>("own", endpoint);
        services.AddKeyedCoordination("own").UseTestClock();
        await using ServiceProvider provider = services.BuildServiceProvider();
        var client = provider.GetRequiredKeyedService<ICoordinationClient>("own");

        Task<SessionInfo> connecting = client.ConnectAsync(Cancellation).AsTask();
        Assert.False(connecting.IsCompleted);
        endpoint.Start();

        Assert.NotEqual(0, (await connecting).Id);
        Assert.Null(provider.GetService<ICoordinationClient>());
    }

    [Fact]
    public async Task With_WaitForConnectionAtStart_the_client_is_connected_and_healthy_once_the_host_has_started()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Services.AddCoordination(options =>
        {
            options.ConnectionString = server.ConnectionString;
            options.WaitForConnectionAtStart = true;
        }).UseTestClock().AddHealthCheck().ConfigureRetry(static _ => { }).ConfigureCallRetry(static _ => { });
        using IHost host = builder.Build();

        await host.StartAsync(Cancellation);
        long session = host.Services.GetRequiredService<ICoordinationClient>().Session.Id;
        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancellation);
        await host.StopAsync(Cancellation);

        Assert.NotEqual(0, session);
        Assert.Equal(HealthStatus.Healthy, report.Status);
        Assert.Equal($"0x{session:x}", report.Entries["coordination"].Data["session"]);
    }

    [Fact]
    public async Task Each_client_has_exactly_one_health_check()
    {
        var services = new ServiceCollection();
        services.AddLogging();
        services.AddCoordination(server.ConnectionString).UseTestClock().AddHealthCheck().AddHealthCheck();
        services.AddKeyedCoordination("audit", options => options.ConnectionString = server.ConnectionString).UseTestClock().AddHealthCheck();
        await using ServiceProvider provider = services.BuildServiceProvider();

        HealthReport report = await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancellation);

        Assert.Equal(["coordination", "coordination:audit"], report.Entries.Keys.Order(StringComparer.Ordinal));
        Assert.Equal(HealthStatus.Healthy, report.Status);
    }

    [Fact]
    public async Task A_client_from_a_named_connection_string_has_health_checks_and_tracing_unless_disabled()
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["ConnectionStrings:zk"] = server.ConnectionString,
            ["ConnectionStrings:audit"] = server.ConnectionString,
            ["Coordination:zk:SessionTimeout"] = "00:00:07",
            ["Coordination:audit:DisableHealthChecks"] = "true",
            ["Coordination:audit:DisableTracing"] = "true",
        });
        builder.AddCoordinationClient("zk").UseTestClock();
        builder.AddKeyedCoordinationClient("audit", static settings => settings.DisableMetrics = true).UseTestClock();
        using IHost host = builder.Build();
        var spans = new ConcurrentQueue<string>();
        using ActivityListener listener = new()
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = span => spans.Enqueue($"{span.OperationName} {span.GetTagItem("coordination.path")}"),
        };
        ActivitySource.AddActivityListener(listener);

        var client = host.Services.GetRequiredService<ICoordinationClient>();
        var audit = host.Services.GetRequiredKeyedService<ICoordinationClient>("audit");
        await audit.ExistsAsync("/silent", Cancellation);
        await client.ExistsAsync("/traced", Cancellation);
        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancellation);

        Assert.Equal(TimeSpan.FromSeconds(7), client.Session.Timeout);
        Assert.Equal(["coordination"], report.Entries.Keys);
        Assert.Contains("coordination.exists /traced", spans);
        Assert.DoesNotContain("coordination.exists /silent", spans);
        Assert.Throws<InvalidOperationException>(() => Host.CreateApplicationBuilder().AddCoordinationClient("missing"));
    }

    [Fact]
    public async Task Client_timeouts_still_fire_if_the_service_provider_has_a_fake_TimeProvider()
    {
        await using var silent = new ScriptedServer();
        var services = new ServiceCollection();
        services.AddSingleton<TimeProvider>(new FakeTimeProvider());
        services.AddCoordination(options => (options.ConnectionString, options.ConnectTimeout) = (silent.ConnectionString, ClientInternals.Instant));
        await using ServiceProvider provider = services.BuildServiceProvider();

        Task connecting = provider.GetRequiredService<ICoordinationClient>().ConnectAsync(Cancellation).AsTask();

        await Assert.ThrowsAsync<ConnectionUnavailableException>(() => connecting.WaitAsync(Hang.Limit, Cancellation));
    }

    private sealed class Endpoint(string connectionString) : ICoordinationEndpoint
    {
        private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Ready => _ready.Task;

        public string ConnectionString => _ready.Task.IsCompleted ? connectionString : throw new InvalidOperationException();

        public bool IsTemporary => false;

        public void Start() => _ready.SetResult();

        public void EnsureStarted()
        {
        }

        public void Attach(IAsyncDisposable client)
        {
        }
    }
}
