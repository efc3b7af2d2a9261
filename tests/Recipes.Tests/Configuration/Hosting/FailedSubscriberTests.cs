using System.Reactive.Linq;
using System.Reactive.Threading.Tasks;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes.Tests;

/// <summary>Rx ends the subscription of a subscriber that throws, so a rollout must not be silent about it.</summary>
public sealed class FailedSubscriberTests : HostFixture
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Subscribers_that_threw_cause_one_warning_and_fail_no_rollout(bool observesMonitor, bool isStarted)
    {
        using IHost host = await BuildWithPricesAsync();
        if (isStarted)
            await host.StartAsync();
        using IDisposable first = Subscribe(name: null), second = Subscribe(name: null), named = Subscribe("named");

        await WriteAsync("/config/Prices/Vat", "13");
        await RecipeFixture.UntilAsync(async () => (await StatusAsync()).Warnings.Count > 0, "the status warns without another change");
        await WriteAsync("/config/Prices/Vat", "21");

        ConfigurationInstance instance = await StatusAsync();
        string warning = Assert.Single(instance.Warnings).Message;
        Assert.StartsWith("A subscriber to Prices threw", warning, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", warning, StringComparison.Ordinal);
        Assert.Equal((RolloutState.Applied, HealthStatus.Healthy, "21"), (instance.State, await HealthAsync(host), Saved()["Prices:Vat"]));

        IDisposable Subscribe(string? name)
        {
            IObservable<Prices> values = observesMonitor
                ? host.Services.GetRequiredService<IOptionsMonitor<Prices>>().Observe(name)
                : host.Services.GetRequiredKeyedService<IObservable<Prices>>(name);
            return values.Select(static prices => prices.Vat).DistinctUntilChanged()
                .Subscribe(static vat => _ = vat == 13 ? throw new InvalidOperationException("hunter2") : 0);
        }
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
