using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using System.Threading.Channels;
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
    [InlineData(false, 13)]
    [InlineData(true, 13)]
    [InlineData(false, 19)]
    public async Task A_plain_subscriber_that_threw_is_logged_and_gets_the_next_value(bool observesMonitor, int unlucky)
    {
        using IHost host = await BuildWithPricesAsync();
        var seen = Channel.CreateUnbounded<int>();
        using IDisposable subscription = ValuesOf(host, observesMonitor).Subscribe(prices =>
        {
            seen.Writer.TryWrite(prices.Vat);
            ThrowIf(prices.Vat == unlucky);
        });
        Assert.Equal(19, await NextAsync());

        await WriteAsync("/config/Prices/Vat", "13");
        Assert.Equal(13, await NextAsync());
        await WriteAsync("/config/Prices/Vat", "21");
        Assert.Equal(21, await NextAsync());

        Assert.Single(Log.GetSnapshot(), static record => record is { Level: LogLevel.Error, Exception.Message: "hunter2" });
        Assert.Equal((RolloutState.Applied, HealthStatus.Healthy), ((await StatusAsync()).State, await HealthAsync(host)));

        Task<int> NextAsync() => seen.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);
    }

    [Theory]
    [InlineData("select", 13)]
    [InlineData("select", 19)]
    [InlineData("shared", 13)]
    public async Task A_subscription_that_Rx_ended_is_reported_until_the_options_get_a_new_subscriber(string chain, int unlucky)
    {
        using IHost host = await BuildWithPricesAsync();
        IObservable<Prices> values = ValuesOf(host, observesMonitor: false);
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

        using IDisposable replacement = values.Subscribe(static _ => { });
        await RecipeFixture.UntilAsync(async () => (await StatusAsync()).State == RolloutState.Applied, "the new subscriber ends the report");
        Assert.Equal(HealthStatus.Healthy, await HealthAsync(host));
    }

    [Fact]
    public async Task Subscribers_that_finish_or_block_cause_no_warning_and_delay_no_rollout()
    {
        using IHost host = await BuildWithPricesAsync();
        IObservable<Prices> values = host.Services.GetRequiredService<IObservable<Prices>>();
        using var release = new ManualResetEventSlim();
        Task blocked = values.Skip(1).Do(_ => release.Wait(Hang.Limit)).FirstAsync().ToTask();
        Task finished = values.Skip(1).FirstAsync().ToTask();

        await WriteAsync("/config/Prices/Vat", "20");
        await finished.WaitAsync(Hang.Limit);
        await WriteAsync("/config/Prices/Vat", "21");
        ConfigurationInstance instance = await StatusAsync();

        Assert.Equal((RolloutState.Applied, 0, false), (instance.State, instance.Warnings.Count, blocked.IsCompleted));
        release.Set();
        await blocked.WaitAsync(Hang.Limit);
    }

    private static void ThrowIf(bool condition) => _ = condition ? throw new InvalidOperationException("hunter2") : 0;

    private static IObservable<Prices> ValuesOf(IHost host, bool observesMonitor) => observesMonitor
        ? host.Services.GetRequiredService<IOptionsMonitor<Prices>>().Observe()
        : host.Services.GetRequiredService<IObservable<Prices>>();

    private async Task<IHost> BuildWithPricesAsync()
    {
        await WriteAsync("/config/Prices/Vat", "19");
        return BuildHost(
            static builder => builder.AddLiveOptions<Prices>("Prices").AddLiveOptions<Prices>("named", "Prices"), source => source.FallbackFile = Fallback);
    }

    private async Task<ConfigurationInstance> StatusAsync() =>
        Assert.Single(await (await ConfigurationRollout.BeginAsync(Writer, "/config")).WaitAsync(Hang.Limit));

    public sealed class Prices
    {
        public int Vat { get; set; }
    }
}
