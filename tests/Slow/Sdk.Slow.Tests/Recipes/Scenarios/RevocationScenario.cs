using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Two clients take turns with a lock: each holds it until the other requests its release. If a request is lost, both hang.
/// </summary>
internal sealed class RevocationScenario : Scenario
{
    private const int Times = 2;

    private readonly TaskCompletionSource _competitorHolds = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override async Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop)
    {
        IDistributedLock wanted = context.Others.CreateLock(PathOf(context));
        while (true)
        {
            await using IDistributedLockHandle hold = await AskAndAcquireAsync(wanted, stop);
            using IDisposable work = context.CompetitorWork("held", hold.HandleLostToken);
            _competitorHolds.TrySetResult();
            await UntilAskedAsync(hold, stop);
        }
    }

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        await _competitorHolds.Task.WaitAsync(cancellationToken);
        IDistributedLock wanted = context.Client.CreateLock(PathOf(context));
        for (int held = 0; held < Times;)
        {
            try
            {
                await using IDistributedLockHandle hold = await AskAndAcquireAsync(wanted, cancellationToken);
                using IDisposable work = context.Work("held", hold.HandleLostToken);
                await UntilAskedAsync(hold, cancellationToken);
                held++;
            }
            catch (Exception e) when (e is SessionLostException or OutcomeUnknownException)
            {
                // The recipe reported the fault, so this client does not hold the lock.
            }
        }
    }

    public override Task CheckAsync(ScenarioContext context) => RecipeFixture.UntilChildrenAsync(context.Others, PathOf(context).Value, 0);

    private static ZnodePath PathOf(ScenarioContext context) => context.Root / "held";

    /// <summary>
    /// Asks the holder to release the lock until this client gets it. A request affects only the current holder and is not acknowledged.
    /// </summary>
    private static async Task<IDistributedLockHandle> AskAndAcquireAsync(IDistributedLock wanted, CancellationToken cancellationToken)
    {
        while (true)
        {
            await wanted.RequestReleaseAsync(cancellationToken);
            if (await wanted.TryAcquireAsync(TimeSpan.FromMilliseconds(250), cancellationToken) is { } hold)
                return hold;
        }
    }

    private static async Task UntilAskedAsync(IDistributedLockHandle hold, CancellationToken cancellationToken)
    {
        using CancellationTokenSource ends = hold.CreateLinkedTokenSource(cancellationToken);
        await using CancellationTokenRegistration requested = hold.ReleaseRequestedToken.Register(ends.Cancel);
        await RecipeFixture.UntilCancelledAsync(ends.Token);
        cancellationToken.ThrowIfCancellationRequested();
    }
}
