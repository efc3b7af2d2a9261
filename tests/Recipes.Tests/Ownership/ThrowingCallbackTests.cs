using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.Extensions.Time.Testing;
using Polly;

namespace Coordination.Recipes.Tests;

/// <summary>An exception from the application's callback on a token is logged once, and harms nothing else.</summary>
public sealed class ThrowingCallbackTests : IAsyncLifetime
{
    private const string Fault = "The callback is faulty.";

    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(new());
    private readonly FakeLogCollector _log = new();
    private readonly Work _work = new();
    private EmbeddedServer _server = null!;
    private ICoordinationBuilder _coordination = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await FrozenTime.StartServerAsync();
        _builder.Logging.AddProvider(new FakeLoggerProvider(_log));
        _builder.Services.AddSingleton(_work);
        _coordination = _builder.AddCoordination(_server.ConnectionString).UseTestClock();
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("elected")]
    [InlineData("partition")]
    [InlineData("job")]
    [InlineData("readiness")]
    public async Task A_host_stops_its_work_and_logs_no_other_error(string kind)
    {
        var schedule = new FakeTimeProvider();
        _builder.Services.AddHealthChecks().AddCheck<Service>("work", tags: ["ready"]);
        _ = kind switch
        {
            "elected" => _coordination.AddElectedService<Service>("/leader"),
            "partition" => _coordination.AddPartitionedService<Service>("/partitions", ["one"]),
            "job" => _coordination.AddScheduledJob(
                "job", TimeSpan.FromMinutes(1), (_, token) => _work.RunAsync(token), o => (o.TimeProvider, o.GracePeriod) = (schedule, TimeSpan.Zero)),
            _ => _coordination.AddServiceRegistration(
                "orders", static o => (o.Address, o.Port, o.ReadinessTag, o.DrainDelay) = ("127.0.0.1", 1, "ready", TimeSpan.Zero)),
        };
        using IHost host = _builder.Build();
        await host.StartAsync();
        await RecipeFixture.UntilAsync(AdvanceUntilBegun, "the work has begun");

        await host.StopAsync().WaitAsync(Hang.Limit);

        await LoggedAsync();
        Assert.Single(_log.GetSnapshot(), static record => record.Level >= LogLevel.Error);

        bool AdvanceUntilBegun()
        {
            schedule.Advance(_work.Begun.Task.IsCompleted ? TimeSpan.Zero : TimeSpan.FromSeconds(10));
            return _work.Begun.Task.IsCompleted;
        }
    }

    [Fact]
    public async Task An_elected_service_hands_over()
    {
        _coordination.AddElectedService<Service>("/leader");
        using IHost host = _builder.Build();
        await host.StartAsync();
        await _work.Begun.Task.WaitAsync(Hang.Limit);
        await using CoordinationClient other = FrozenTime.CreateClient(_server.ConnectionString);
        await using ILeaderLatch next = other.CreateLeaderLatch("/leader");
        Task<LeaderTerm> successor = next.WaitForLeadershipAsync().AsTask();
        await RecipeFixture.UntilChildrenAsync(other, "/leader", 2);

        await next.RequestHandoverAsync();

        await successor.WaitAsync(Hang.Limit);
        await LoggedAsync();
        await host.StopAsync();
    }

    [Theory]
    [InlineData("end requested")]
    [InlineData("release requested")]
    [InlineData("latch disposed")]
    [InlineData("session lost")]
    [InlineData("caller canceled")]
    public async Task The_tokens_of_a_term_log_the_exception_and_run_their_other_callbacks(string cause)
    {
        _coordination.AddElections("/leaders");
        using IHost host = _builder.Build();
        var client = host.Services.GetRequiredService<ICoordinationClient>();
        await using ILeaderLatch latch = host.Services.GetRequiredService<IElectionProvider>().CreateLeaderLatch("a");
        await using LeaderTerm term = await latch.WaitForLeadershipAsync();
        await using IDistributedLockHandle handle = await client.CreateLock("/lock").AcquireAsync();
        using var caller = new CancellationTokenSource();
        using CancellationTokenSource linked = term.CreateLinkedTokenSource(caller.Token);
        CancellationToken token = cause switch
        {
            "end requested" => term.EndRequestedToken,
            "release requested" => handle.ReleaseRequestedToken,
            "caller canceled" => linked.Token,
            _ => term.HandleLostToken,
        };
        Task otherCallback = RecipeFixture.UntilCancelledAsync(token);
        token.Register(Throw);

        await (cause switch
        {
            "end requested" => latch.RequestHandoverAsync().AsTask(),
            "release requested" => client.SetAsync(handle.HolderPath!.Value, ReleaseSignal.Bytes).AsTask(),
            "latch disposed" => latch.DisposeAsync().AsTask(),
            "session lost" => _server.ExpireSessionAsync(client.Session.Id).AsTask(),
            _ => caller.CancelAsync(),
        });

        await otherCallback;
        await LoggedAsync();
    }

    [Fact]
    public async Task A_client_closes_although_a_callback_of_its_reconnect_strategy_throws()
    {
        _coordination.ConfigureRetry(static pipeline => pipeline.AddRetry(new()
        {
            ShouldHandle = static attempt =>
            {
                attempt.Context.CancellationToken.Register(Throw);
                return PredicateResult.False();
            },
        }));
        using IHost host = _builder.Build();
        var client = host.Services.GetRequiredService<CoordinationClient>();
        await client.CreateAsync("/member", options: new() { Kind = CreateKind.Ephemeral });

        await client.DisposeAsync();

        await LoggedAsync();
        await using CoordinationClient other = FrozenTime.CreateClient(_server.ConnectionString);
        Assert.Null(await other.ExistsAsync("/member"));
    }

    private static void Throw() => throw new InvalidOperationException(Fault);

    private Task LoggedAsync() => RecipeFixture.UntilAsync(
        () => _log.GetSnapshot().Any(static record => record is { Id.Id: 20 or 3110, Exception.Message: Fault }),
        "the exception is logged");

    private sealed class Work
    {
        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task RunAsync(CancellationToken token)
        {
            Task work = Task.Delay(Timeout.Infinite, token);
            token.Register(Throw);
            Begun.TrySetResult();
            return work;
        }
    }

    private sealed class Service(Work work) : ElectedBackgroundService, IPartitionedService, IHealthCheck
    {
        public Task RunAsync(Partition partition, CancellationToken cancellationToken) => work.RunAsync(cancellationToken);

        public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
        {
            await work.RunAsync(cancellationToken);
            return HealthCheckResult.Healthy();
        }

        protected override Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken) => work.RunAsync(stoppingToken);
    }
}
