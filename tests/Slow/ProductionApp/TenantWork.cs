using Coordination.Recipes;

namespace Coordination.ProductionApp;

/// <summary>A tenant's work. A file lock detects a second run on the same machine, without asking the ensemble.</summary>
internal static class TenantWork
{
    public const string Group = "/workers/tenants";

    public static void AddTo(WebApplicationBuilder builder)
    {
        if (builder.Configuration.GetValue<bool>("fixed"))
            builder.Services.AddHostedService<FixedTenantWorker>();
        else
            TenantWorker.AddTo(builder);
    }

    public static async Task RunAsync(Partition tenant, IHostEnvironment host, CancellationToken end)
    {
        await using FileStream? marker = ExclusiveWork.TryOpen(Path.Combine(host.ContentRootPath, "..", $"{tenant.Name}.marker"));
        Console.WriteLine($"tenant {(marker is null ? "overlapped" : "started")} {tenant.Name} {tenant.Hold.FencingToken}");
        await Task.Delay(Timeout.Infinite, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // The work ends slowly, so that a successor that does not wait for it overlaps with it.
        await Task.Delay(TimeSpan.FromMilliseconds(500), CancellationToken.None);
        Console.WriteLine($"tenant ended {tenant.Name} {tenant.Hold.FencingToken}");
    }
}
