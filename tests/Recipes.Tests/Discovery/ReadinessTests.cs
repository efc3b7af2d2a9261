using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

public sealed class ReadinessTests
{
    [Fact]
    public async Task A_health_check_whose_factory_throws_deregisters_the_instance_until_it_recovers()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using var observer = FrozenTime.CreateClient(server.ConnectionString);
        IServiceDirectory directory = observer.CreateServiceDirectory();
        bool broken = false;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddLogging();
        builder.Services.AddHealthChecks().Add(new(
            "warm", _ => Volatile.Read(ref broken) ? throw new InvalidOperationException("no database") : new Healthy(), failureStatus: null, ["ready"]));
        builder.Services.AddCoordination(server.ConnectionString).UseTestClock().AddServiceRegistration("orders", static o =>
        {
            (o.Address, o.Port) = ("10.1.2.3", 5000);
            (o.ReadinessTag, o.ReadinessInterval) = ("ready", TimeSpan.FromMilliseconds(20));
        });
        using IHost host = builder.Build();

        await host.StartAsync(TestContext.Current.CancellationToken);
        await UntilListedAsync(1);
        Volatile.Write(ref broken, true);
        await UntilListedAsync(0);
        RegistrationStatus unready = await host.Services.GetRequiredKeyedService<IServiceRegistration>("orders").Status
            .FirstAsync(static s => s.Error is not null).Timeout(Hang.Limit).ToTask();
        Assert.Contains("no database", unready.Error!.Message, StringComparison.Ordinal);
        Volatile.Write(ref broken, false);
        await UntilListedAsync(1);
        await host.StopAsync(TestContext.Current.CancellationToken);
        Assert.Empty(await directory.GetInstancesAsync("orders", TestContext.Current.CancellationToken));

        Task UntilListedAsync(int count) => RecipeFixture.UntilAsync(
            async () => (await directory.GetInstancesAsync("orders")).Count == count, $"{count} instances are listed");
    }

    /// <summary>In a rolling deployment, an instance usually becomes unready before it is stopped.</summary>
    [Fact]
    public async Task An_unready_instance_reports_why_and_shutdown_waits_only_for_the_rest_of_DrainDelay()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        bool ready = false;
        var time = new ObservedTimeProvider();
        (TimeSpan interval, TimeSpan drain) = (TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(30));
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddLogging().AddSingleton<TimeProvider>(time);
        builder.Services.AddHealthChecks()
            .AddCheck("warm", () => Volatile.Read(ref ready) ? HealthCheckResult.Healthy() : HealthCheckResult.Unhealthy(), ["ready"]);
        builder.Services.AddCoordination(server.ConnectionString).UseTestClock().AddServiceRegistration("orders", o =>
        {
            (o.Address, o.Port, o.DrainDelay) = ("10.1.2.3", 5000, drain);
            (o.ReadinessTag, o.ReadinessInterval) = ("ready", interval);
        });
        using IHost host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        IObservable<RegistrationStatus> status = host.Services.GetRequiredKeyedService<IServiceRegistration>("orders").Status.Timeout(Hang.Limit);
        Assert.Equal(
            "These readiness checks are unhealthy: warm.",
            (await status.FirstAsync(static s => s.Error is not null).ToTask()).Error!.Message);
        Volatile.Write(ref ready, true);
        time.Advance(interval);
        await status.FirstAsync(static s => s.State == RegistrationState.Registered).ToTask();
        Volatile.Write(ref ready, false);
        time.Advance(interval);
        await status.FirstAsync(static s => s.Error is not null).ToTask();
        time.Advance(interval);

        Task stopping = host.StopAsync(TestContext.Current.CancellationToken);

        await time.WaitForTimerAsync(drain - interval);
        Assert.False(stopping.IsCompleted);
        time.Advance(drain - interval);
        await stopping.WaitAsync(Hang.Limit);
    }

    /// <summary>The loop that polls the health checks fails here because the logger throws while it reports a failed check.</summary>
    [Fact]
    public async Task An_instance_is_deregistered_at_shutdown_even_if_its_readiness_loop_failed()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        await using var observer = FrozenTime.CreateClient(server.ConnectionString);
        IServiceDirectory directory = observer.CreateServiceDirectory();
        bool broken = false;
        using var log = new BrokenLog();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddLogging();
        builder.Services.AddSingleton<ILoggerFactory>(log);
        builder.Services.AddHealthChecks().Add(new(
            "warm", _ => Volatile.Read(ref broken) ? throw new InvalidOperationException("no database") : new Healthy(), failureStatus: null, ["ready"]));
        builder.Services.AddCoordination(server.ConnectionString).UseTestClock().AddServiceRegistration("orders", static o =>
        {
            (o.Address, o.Port) = ("10.1.2.3", 5000);
            (o.ReadinessTag, o.ReadinessInterval) = ("ready", TimeSpan.FromMilliseconds(20));
        });
        using IHost host = builder.Build();
        await host.StartAsync(TestContext.Current.CancellationToken);
        await RecipeFixture.UntilAsync(async () => (await directory.GetInstancesAsync("orders")).Count == 1, "the instance is listed");
        Volatile.Write(ref broken, true);
        await log.Thrown.Task.WaitAsync(Hang.Limit);

        await host.StopAsync(TestContext.Current.CancellationToken);

        Assert.Empty(await directory.GetInstancesAsync("orders", TestContext.Current.CancellationToken));
    }

    private sealed class BrokenLog : ILoggerFactory, ILogger
    {
        public TaskCompletionSource Thrown { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ILogger CreateLogger(string categoryName) => categoryName == "Coordination.Recipes" ? this : NullLogger.Instance;

        public void AddProvider(ILoggerProvider provider)
        {
        }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Error;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            Thrown.TrySetResult();
            throw new IOException("The log disk is full.");
        }

        public void Dispose()
        {
        }
    }

    private sealed class Healthy : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
            Task.FromResult(HealthCheckResult.Healthy());
    }
}
