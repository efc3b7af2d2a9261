using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Two participants take turns as leader: each leads until the other requests a handover. If a request is lost, both hang.
/// </summary>
internal sealed class HandoverScenario : Scenario
{
    private const int Times = 2;

    private readonly TaskCompletionSource _competitorLeads = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override async Task RunCompetitorAsync(ScenarioContext context, CancellationToken stop)
    {
        await using ILeaderLatch latch = context.Others.CreateLeaderLatch(PathOf(context), new() { ParticipantId = "rival" });
        while (true)
        {
            await using LeaderTerm term = await AskAndWaitAsync(latch, stop);
            using IDisposable work = context.CompetitorWork("led", term.HandleLostToken);
            _competitorLeads.TrySetResult();
            await UntilAskedAsync(term, stop);
        }
    }

    public override async Task RunWorkloadAsync(ScenarioContext context, CancellationToken cancellationToken)
    {
        await _competitorLeads.Task.WaitAsync(cancellationToken);
        await using ILeaderLatch latch = context.Client.CreateLeaderLatch(PathOf(context), new() { ParticipantId = "participant" });
        for (int led = 0; led < Times;)
        {
            try
            {
                await using LeaderTerm term = await AskAndWaitAsync(latch, cancellationToken);
                using IDisposable work = context.Work("led", term.HandleLostToken);
                await UntilAskedAsync(term, cancellationToken);
                led++;
            }
            catch (Exception e) when (e is SessionLostException or OutcomeUnknownException)
            {
                // The recipe reported the fault, so this participant is not the leader.
            }
        }
    }

    public override Task CheckAsync(ScenarioContext context) => RecipeFixture.UntilChildrenAsync(context.Others, PathOf(context).Value, 0);

    private static ZnodePath PathOf(ScenarioContext context) => context.Root / "led";

    /// <summary>
    /// Requests a handover until this participant is the leader. A request affects only the current term and is not acknowledged.
    /// </summary>
    private static async Task<LeaderTerm> AskAndWaitAsync(ILeaderLatch latch, CancellationToken cancellationToken)
    {
        while (true)
        {
            await latch.RequestHandoverAsync(cancellationToken);
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            timeout.CancelAfter(250);
            try
            {
                return await latch.WaitForLeadershipAsync(timeout.Token);
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                // Requests the handover again.
            }
        }
    }

    private static async Task UntilAskedAsync(LeaderTerm term, CancellationToken cancellationToken)
    {
        using CancellationTokenSource ends = term.CreateLinkedTokenSource(cancellationToken);
        await using CancellationTokenRegistration requested = term.EndRequestedToken.Register(ends.Cancel);
        await RecipeFixture.UntilCancelledAsync(ends.Token);
        cancellationToken.ThrowIfCancellationRequested();
    }
}
