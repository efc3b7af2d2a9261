using Coordination.Recipes;

namespace Coordination.ProductionApp;

/// <summary>Holds the lock <c>ledger</c> for as long as this instance leads.</summary>
internal sealed class Leader(IDistributedLockProvider locks) : ElectedBackgroundService
{
    protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
    {
        await using IDistributedLockHandle ledger = await locks.CreateLock("ledger").AcquireAsync(cancellationToken: stoppingToken);
        using var held = ledger.CreateLinkedTokenSource(stoppingToken);
        await Task.Delay(Timeout.Infinite, held.Token);
    }
}
