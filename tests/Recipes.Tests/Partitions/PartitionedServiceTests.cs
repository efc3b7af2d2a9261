using System.Reactive.Linq;
using System.Reactive.Subjects;
using System.Threading.Channels;
using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

public sealed class PartitionedServiceTests : IAsyncLifetime
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(7);

    private readonly ObservedTimeProvider _time = new();
    private readonly Channel<Worker> _runs = Channel.CreateUnbounded<Worker>();
    private EmbeddedServer _server = null!;
    private IHost? _host;

    private ICoordinationClient Client => _host!.Services.GetRequiredService<ICoordinationClient>();

    public async ValueTask InitializeAsync() => _server = await FrozenTime.StartServerAsync();

    public async ValueTask DisposeAsync()
    {
        if (_host is IAsyncDisposable host)
            await host.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task Each_run_has_its_own_scope_and_failures_back_off_until_a_run_returns()
    {
        await StartAsync(Observable.Return<string[]>(["a"]), static options => (options.RestartDelay, options.MaxRestartDelay) = (Grace, 3 * Grace));

        foreach ((bool fails, int factor) in ((bool, int)[])[(true, 1), (true, 2), (true, 3), (true, 3), (false, 1), (true, 1)])
        {
            Worker run = await NextRunAsync();
            Assert.False(run.IsDisposed);
            run.Fails.SetResult(fails);
            await _time.AdvanceToTimerAsync(factor * Grace);
            Assert.True(run.IsDisposed);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Work_keeps_its_lock_for_the_grace_period_before_a_shutdown_or_a_removal(bool isShutdown)
    {
        using var source = new BehaviorSubject<string[]>(["a"]);
        await StartAsync(source, static options => options.GracePeriod = Grace);
        Worker run = await NextRunAsync();

        Task stopped = isShutdown ? _host!.StopAsync() : Task.Run(() => source.OnNext([]));
        await RecipeFixture.UntilCancelledAsync(run.Partition.EndRequestedToken);
        await _time.WaitForTimerAsync(Grace);
        Assert.True(await run.Partition.Hold.ConfirmAsync());
        Assert.False(run.Token.IsCancellationRequested);

        _time.Advance(Grace);
        await RecipeFixture.UntilCancelledAsync(run.Token);
        await stopped.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task A_host_that_is_disposed_without_a_stop_keeps_the_lock_until_the_work_returns()
    {
        await StartAsync(Observable.Return<string[]>(["a"]), static options => options.GracePeriod = Grace);
        Worker run = await NextRunAsync();

        Task disposed = ((IAsyncDisposable)_host!).DisposeAsync().AsTask();
        await RecipeFixture.UntilCancelledAsync(run.Partition.EndRequestedToken);
        Assert.True(await run.Partition.Hold.ConfirmAsync());
        run.Fails.SetResult(false);
        await disposed.WaitAsync(Hang.Limit);
    }

    [Theory]
    [InlineData(29, HealthStatus.Healthy)]
    [InlineData(30, HealthStatus.Degraded)]
    public async Task A_source_without_a_first_value_degrades_health_until_it_has_one(int seconds, HealthStatus expected)
    {
        using var source = new ReplaySubject<string[]>();
        await StartAsync(source);
        await Client.ConnectAsync();
        await _time.WaitForTimerAsync(TimeSpan.FromSeconds(30));
        _time.Advance(TimeSpan.FromSeconds(seconds));
        Assert.Equal(expected, await HealthAsync());

        source.OnNext(["a"]);
        await NextRunAsync();
        _time.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal(HealthStatus.Healthy, await HealthAsync());
    }

    [Fact]
    public async Task Different_lists_degrade_health_only_while_the_group_hashes()
    {
        await StartAsync(Observable.Return<string[]>(["a"]));
        await using PartitionInstances others = new();
        BehaviorSubject<string[]> other = others.Start(Client, ["b"]);
        await others.UntilCountsAsync(1);
        await NextRunAsync();
        Assert.Equal(HealthStatus.Healthy, await HealthAsync());

        await using IPersistentNode released = Client.CreateGroup(PartitionInstances.Members).Join();
        await RecipeFixture.UntilAsync(async () => await HealthAsync() == HealthStatus.Degraded, "the difference is reported");
        other.OnNext(["a"]);
        await RecipeFixture.UntilAsync(async () => await HealthAsync() == HealthStatus.Healthy, "the report is cleared");
    }

    [Fact]
    public async Task A_lost_lock_has_no_grace_period()
    {
        await StartAsync(Observable.Return<string[]>(["a"]), static options => options.GracePeriod = Grace);
        Worker run = await NextRunAsync();

        await _server.ExpireSessionAsync(Client.Session.Id);

        await RecipeFixture.UntilCancelledAsync(run.Token);
    }

    [Fact]
    public async Task A_failed_source_keeps_its_last_set_degrades_health_and_is_subscribed_again_with_backoff()
    {
        using var first = new Subject<string[]>();
        var sources = new Queue<IObservable<string[]>>([first, Observable.Return<string[]>(null!), Observable.Return<string[]>(["a", "b"])]);
        await StartAsync(Observable.Defer(sources.Dequeue));
        await RecipeFixture.UntilAsync(() => first.HasObservers, "the source is subscribed");
        Assert.Empty(await RecipeFixture.ChildrenAsync(Client, PartitionInstances.Members));
        first.OnNext(["a"]);
        Worker run = await NextRunAsync();

        first.OnError(new TimeoutException());
        await RecipeFixture.UntilAsync(async () => await HealthAsync() == HealthStatus.Degraded, "the failure is reported");
        await _time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => _runs.Reader.Count > 0, "the new partition runs");

        Assert.Equal("b", (await NextRunAsync()).Partition.Name);
        Assert.True(_time.GetUtcNow() - _time.Start >= TimeSpan.FromSeconds(1 + 2));
        Assert.False(run.Token.IsCancellationRequested);
        Assert.Equal(HealthStatus.Healthy, await HealthAsync());
    }

    [Fact]
    public async Task Invalid_options_and_a_second_service_on_one_path_are_refused()
    {
        ICoordinationBuilder builder = new ServiceCollection().AddCoordination(_server.ConnectionString).AddPartitionedService<Worker>("/work", ["a"]);

        Assert.Throws<ArgumentException>("path", () => builder.AddPartitionedService<Worker>("/work", ["b"]));
        await Assert.ThrowsAsync<OptionsValidationException>(() => StartAsync(Observable.Never<string[]>(), static options => options.GracePeriod = -Grace));
    }

    private Task StartAsync(IObservable<string[]> source, Action<PartitionedServiceOptions>? configure = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.UseCoordinationRecipeClock(_time).AddSingleton(_runs.Writer)
            .AddCoordination(_server.ConnectionString).UseTestClock().AddHealthCheck()
            .AddPartitionedService<Worker>(PartitionInstances.Path, _ => source, configure);
        _host = builder.Build();
        return _host.StartAsync();
    }

    private Task<Worker> NextRunAsync() => _runs.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);

    private async Task<HealthStatus> HealthAsync() => (await _host!.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status;

    private sealed class Worker(ChannelWriter<Worker> runs) : IPartitionedService, IDisposable
    {
        public TaskCompletionSource<bool> Fails { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Partition Partition { get; private set; } = null!;

        public CancellationToken Token { get; private set; }

        public bool IsDisposed { get; private set; }

        public async Task RunAsync(Partition partition, CancellationToken cancellationToken)
        {
            (Partition, Token) = (partition, cancellationToken);
            runs.TryWrite(this);
            if (await Fails.Task.WaitAsync(cancellationToken))
                throw new InvalidOperationException("The work failed.");
        }

        public void Dispose() => IsDisposed = true;
    }
}
