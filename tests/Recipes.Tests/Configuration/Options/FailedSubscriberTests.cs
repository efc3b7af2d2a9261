using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>A plain subscriber survives its exception. Behind an operator, Rx ends the subscription, and a rollout must say so.</summary>
public sealed class FailedSubscriberTests : HostFixture
{
    [Theory]
    [InlineData("live")]
    [InlineData("monitor")]
    [InlineData("plain")]
    public async Task A_plain_subscriber_that_threw_is_reported_until_it_takes_the_next_value(string options)
    {
        using IHost host = await BuildWithPricesAsync();
        List<int> seen = [];
        using IDisposable subscription = ValuesOf(host, options).Subscribe(prices =>
        {
            seen.Add(prices.Vat);
            ThrowIf(prices.Vat == 13);
        });

        ConfigurationInstance instance = await StoreAsync("Prices/Vat", "13");
        Assert.Equal((RolloutState.Unknown, HealthStatus.Degraded, "13"), (instance.State, await HealthAsync(host), Saved()["Prices:Vat"]));
        Assert.Matches("^A subscriber to Prices.* threw", instance.Reason);
        Assert.Equal((RolloutState.Applied, HealthStatus.Degraded), ((await StoreAsync("Other", "1")).State, await HealthAsync(host)));
        Assert.Equal(RolloutState.Unknown, (await StatusAsync()).State);

        Assert.Equal((RolloutState.Applied, HealthStatus.Healthy), ((await StoreAsync("Prices/Vat", "21")).State, await HealthAsync(host)));
        Assert.Equal([19, 13, 21], seen);
        Assert.Single(Log.GetSnapshot(), static record => record is { Level: LogLevel.Error, Exception.Message: "hunter2" });
    }

    [Fact]
    public async Task A_subscriber_that_threw_and_left_is_not_reported()
    {
        using IHost host = await BuildWithPricesAsync();
        using (ValuesOf(host).Subscribe(static prices => ThrowIf(prices.Vat == 13)))
            Assert.Equal(RolloutState.Unknown, (await StoreAsync("Prices/Vat", "13")).State);

        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    [Fact]
    public async Task An_exception_on_the_first_value_leaves_Subscribe_and_ends_the_subscription()
    {
        using IHost host = await BuildWithPricesAsync();
        IObservable<Prices> values = ValuesOf(host);
        int calls = 0;

        Assert.Equal("hunter2", Assert.Throws<InvalidOperationException>(() => values.Subscribe(_ => ThrowIf(++calls > 0))).Message);

        Assert.Equal((RolloutState.Applied, HealthStatus.Healthy, 1), ((await StoreAsync("Prices/Vat", "21")).State, await HealthAsync(host), calls));
    }

    [Theory]
    [InlineData("select", 13)]
    [InlineData("select", 19)]
    [InlineData("shared", 13)]
    public async Task A_subscription_that_Rx_ended_is_reported_until_the_options_get_a_subscriber_that_stays(string chain, int unlucky)
    {
        using IHost host = await BuildWithPricesAsync();
        IObservable<Prices> values = ValuesOf(host);
        using IDisposable lost = (chain == "shared" ? values.Replay(1).RefCount() : values).Select(static prices => prices.Vat)
            .Subscribe(vat => ThrowIf(vat == unlucky));
        await WriteAsync("/config/Prices/Vat", "13");
        await RecipeFixture.UntilAsync(async () => (await StatusAsync()).State == RolloutState.Unknown, "the loss is reported without another change");
        using IDisposable ofOtherOptions = host.Services.GetRequiredKeyedService<IObservable<Prices>>("named").Subscribe(static _ => { });

        await WriteAsync("/config/Prices/Vat", "21");

        ConfigurationInstance instance = await StatusAsync();
        Assert.StartsWith("A subscriber to Prices threw", instance.Reason, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", instance.Reason, StringComparison.Ordinal);
        Assert.Equal((RolloutState.Unknown, HealthStatus.Degraded, "21"), (instance.State, await HealthAsync(host), Saved()["Prices:Vat"]));
        Assert.Single(Log.GetSnapshot(), static record => record is { Level: LogLevel.Error, Exception.Message: "hunter2" });

        Assert.Equal((21, HealthStatus.Degraded), ((await values.FirstAsync()).Vat, await HealthAsync(host)));

        using IDisposable replacement = values.Subscribe(static _ => { });
        await RecipeFixture.UntilAsync(async () => (await StatusAsync()).State == RolloutState.Applied, "the new subscriber ends the report");
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
        replacement.Dispose();
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    [Fact]
    public async Task A_rollout_awaits_a_subscription_that_Rx_has_disposed_until_its_exception_arrives()
    {
        using IHost host = await BuildWithPricesAsync();
        using var release = new ManualResetEventSlim();
        var disposed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable lost = ValuesOf(host)
            .Finally(() => _ = (disposed.TrySetResult(), release.Wait(Hang.Limit)))
            .Subscribe(static prices => ThrowIf(prices.Vat == 13));
        Task<ConfigurationInstance> waiting = StoreAsync("Prices/Vat", "13");
        await disposed.Task.WaitAsync(Hang.Limit);

        await RecipeFixture.UntilAsync(
            async () => waiting.IsCompleted || await ConfigurationRollout.GetInstancesAsync(Writer, "/config") is [{ Reason: "A subscriber to Prices is still processing a change." }],
            "the change is reported");
        release.Set();

        Assert.Equal(RolloutState.Unknown, (await waiting).State);
    }

    [Fact]
    public async Task A_lost_subscription_to_plain_options_that_were_read_before_is_reported()
    {
        using IHost host = await BuildWithPricesAsync();
        using IServiceScope request = host.Services.CreateScope();
        Assert.Equal(19, request.ServiceProvider.GetRequiredService<IOptionsSnapshot<Prices>>().Get("plain").Vat);

        using IDisposable lost = ValuesOf(host, "plain").Select(static prices => prices.Vat).Subscribe(static _ => ThrowIf(true));

        Assert.Equal(HealthStatus.Degraded, await HealthAsync(host));
    }

    [Fact]
    public async Task A_subscriber_that_blocks_delays_only_the_rollout_of_its_options_and_one_that_finishes_delays_none()
    {
        using IHost host = await BuildWithPricesAsync();
        IObservable<Prices> values = host.Services.GetRequiredService<IObservable<Prices>>();
        using var release = new ManualResetEventSlim();
        Task blocked = values.Skip(1).Do(_ => release.Wait(Hang.Limit)).FirstAsync().ToTask();
        Task finished = values.Skip(1).FirstAsync().ToTask();

        await WriteAsync("/config/Prices/Vat", "20");
        await finished.WaitAsync(Hang.Limit);
        await RecipeFixture.UntilAsync(
            async () => await ConfigurationRollout.GetInstancesAsync(Writer, "/config") is [{ Reason: "A subscriber to Prices is still processing a change." }],
            "the delivery is reported");
        Assert.Equal((RolloutState.Applied, HealthStatus.Healthy), ((await StoreAsync("Other", "1")).State, await HealthAsync(host)));

        Task<ConfigurationInstance> waiting = StoreAsync("Prices/Vat", "21");
        await UntilAsync(() => Current<Prices>(host).Vat == 21, "the options have the change");
        Assert.False(waiting.IsCompleted);
        release.Set();
        await blocked.WaitAsync(Hang.Limit);
        Assert.Equal((RolloutState.Applied, 0), ((await waiting).State, (await waiting).Warnings.Count));
    }

    private static void ThrowIf(bool condition) => _ = condition ? throw new InvalidOperationException("hunter2") : 0;

    private static IObservable<Prices> ValuesOf(IHost host, string options = "live") => options == "live"
        ? host.Services.GetRequiredService<IObservable<Prices>>()
        : host.Services.GetRequiredService<IOptionsMonitor<Prices>>().Observe(options == "plain" ? "plain" : null);

    private async Task<IHost> BuildWithPricesAsync()
    {
        await WriteAsync("/config/Prices/Vat", "19");
        return BuildHost(
            static builder => builder.AddLiveOptions<Prices>("Prices").AddLiveOptions<Prices>("named", "Prices")
                .Services.AddOptions<Prices>("plain").BindConfiguration("Prices"),
            source => source.FallbackFile = Fallback);
    }

    private async Task<ConfigurationInstance> StoreAsync(string key, string value)
    {
        ConfigurationRollout rollout = await ConfigurationRollout.BeginAsync(Writer, "/config");
        await WriteAsync($"/config/{key}", value);
        return Assert.Single(await rollout.WaitAsync(Hang.Limit));
    }

    private async Task<ConfigurationInstance> StatusAsync() =>
        Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit));

    public sealed class Prices
    {
        public int Vat { get; set; }
    }
}
