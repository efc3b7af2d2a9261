using Coordination.Recipes;

namespace Coordination.ProductionApp;

/// <summary>A job that ignores its token, and finishes 6 s after shutdown begins.</summary>
internal sealed class Export(IHostApplicationLifetime lifetime) : IScheduledJob
{
    public async Task RunAsync(ScheduledJobContext context, CancellationToken cancellationToken)
    {
        Console.WriteLine($"export started {context.ScheduledTime:O}");
        await Task.Delay(Timeout.Infinite, lifetime.ApplicationStopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(TimeSpan.FromSeconds(6), CancellationToken.None);
    }
}
