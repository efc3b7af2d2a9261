using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.ReleaseData;

/// <summary>Runs an application that writes job records, configuration history, a configuration report and cache znodes.</summary>
internal static class HostedContent
{
    /// <returns>The running application. Its ephemeral znodes are stored if the server is killed first.</returns>
    public static async Task<IHost> WriteAsync(ICoordinationClient client, string connectionString, string recoveryDirectory)
    {
        var writer = new ConfigurationWriter(client, "/settings") { Author = "pricing" };
        await writer.SetAsync("Prices:Vat", "19", "First rate");
        await writer.SetAsync("Prices:Currency", "EUR");
        await writer.SetAsync("Prices:Vat", "21", "New rate");
        await writer.RemoveAsync("Prices:Currency");

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "shop" });
        builder.Services.Configure<CoordinationOptions>(options =>
        {
            options.SessionTimeout = TimeSpan.FromMinutes(10);
            options.RecoveryDirectory = recoveryDirectory;
        });
        builder.AddCoordination(connectionString)
            .AddConfiguration("/settings")
            .AddCacheInvalidation("/cache")
            .AddScheduledJob("report", "0 2 1 7 *", static (_, _) => Task.CompletedTask)
            .AddScheduledJob("export", "@manual", static (_, _) => throw new IOException("The share is offline."), static options =>
            {
                options.MaxRetries = 3;
                options.RetryDelay = TimeSpan.FromHours(1);
            })
            .AddScheduledJob("cleanup", TimeSpan.FromDays(366), static (_, _) => throw new IOException("The disk is full."));
        IHost host = builder.Build();
        await host.StartAsync();

        HybridCache cache = host.Services.GetRequiredService<HybridCache>();
        await cache.SetAsync("product:1", "tea");
        await cache.RemoveByTagAsync("products");

        var jobs = new ScheduledJobManager(client);
        foreach (string name in (string[])["report", "export", "cleanup"])
        {
            await WaitAsync(async () => await jobs.GetAsync(name) is { Instances: 1 });
            await jobs.TriggerAsync(name);
            await WaitAsync(async () => await jobs.GetAsync(name) is { Runs: [{ Duration: not null }] });
        }

        await jobs.PauseAsync("cleanup");
        await (await ConfigurationRollout.BeginAsync(client, new CoordinationConfigurationSource { Root = "/settings" })).WaitAsync(Hang.Limit);
        return host;
    }

    public static async Task WaitAsync(Func<Task<bool>> condition)
    {
        using CancellationTokenSource timeout = new(Hang.Limit);
        while (!await condition())
            await Task.Delay(20, timeout.Token);
    }
}
