using Coordination.Recipes;

namespace Shop;

/// <summary>Writes a report every minute. Each run happens on only one instance.</summary>
/// <param name="logger">The log, which stands in for the report.</param>
public sealed class SalesReport(ILogger<SalesReport> logger) : IScheduledJob
{
    /// <inheritdoc/>
    public Task RunAsync(ScheduledJobContext context, CancellationToken cancellationToken)
    {
        logger.LogInformation("Sales report for {Time:u}, attempt {Attempt}.", context.ScheduledTime, context.Attempt);
        return Task.CompletedTask;
    }
}
