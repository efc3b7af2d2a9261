using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Injects a fault before and after each client call of a recipe. Then checks that the recipe finishes, leaves no ephemeral znode, and no
/// longer marks the session as in use.
/// </summary>
public sealed class EveryStepTests
{
    private delegate void Fault(FakeClient client, CancellationTokenSource cancel, ZnodePath path);

    public static TheoryData<string> Recipes => Contention.Names;

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task Cancellation_at_any_step_leaves_no_znode(string recipe) =>
        AtEveryStepAsync(recipe, static (_, cancel, _) => cancel.Cancel(), mayFail: static e => e is OperationCanceledException);

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task After_session_expiry_at_any_step_a_recipe_continues_in_the_next_session(string recipe) =>
        AtEveryStepAsync(recipe, static (client, _, _) => client.ExpireSession(), mayFail: e => recipe == "downgrade" && e is SessionLostException);

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task A_recipe_leaves_no_znode_if_the_client_presumes_its_session_lost_at_any_step(string recipe) =>
        AtEveryStepAsync(recipe, static (client, _, _) => client.NoticeLoss(), mayFail: e => recipe == "downgrade" && e is SessionLostException);

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task After_a_lost_response_at_any_step_a_recipe_recovers_or_fails_cleanly(string recipe) =>
        AtEveryStepAsync(
            recipe,
            static (_, _, path) => throw new OutcomeUnknownException("The reply was lost.", path),
            mayFail: static e => e is OutcomeUnknownException);

    private static async Task AtEveryStepAsync(string recipe, Fault fault, Func<Exception, bool> mayFail)
    {
        int step = 0;
        while (await ReachesAsync(Contention.All[recipe], step, fault, mayFail))
            step++;
        Assert.InRange(step, 4, 200);
    }

    /// <summary>Runs one acquisition with a fault at the given step.</summary>
    /// <returns>False if the acquisition finished before that step.</returns>
    private static async Task<bool> ReachesAsync(Contention contention, int step, Fault fault, Func<Exception, bool> mayFail)
    {
        await using var fixture = new FakeFixture();
        FakeClient competitors = fixture.NewClient();
        FakeClient client = fixture.NewClient();
        IAsyncDisposable? competitor = contention.CompeteAsync is null ? null : await contention.CompeteAsync(competitors);
        using var cancel = new CancellationTokenSource();
        bool reached = false;
        int taken = -1;
        var gate = new Lock();
        client.Before = client.After = (name, path, token) =>
        {
            // A semaphore also makes background calls. This lock makes the acquisition wait while the fault is injected into one of them.
            lock (gate)
            {
                bool now = ++taken == step;
                reached |= now;

                // Make the competing client release, so that the acquisition reaches the steps after its wait.
                if (competitor is not null && (now || name is "wait" or "watch"))
                    _ = competitor.DisposeAsync().AsTask();
                if (now)
                    fault(client, cancel, path);
            }

            return Task.CompletedTask;
        };

        try
        {
            Acquired acquired = await contention.AcquireAsync(client, cancel.Token).WaitAsync(Hang.Limit);
            await RecipeFixture.UntilAsync(
                async () => acquired.Lost.IsCancellationRequested || await acquired.ConfirmAsync(),
                $"the handle is confirmed or lost after the fault at step {step}");
            await acquired.Handle.DisposeAsync();
        }
        catch (Exception e) when (reached && mayFail(e))
        {
            // The test allows the injected fault to cause this exception.
        }

        // In the semaphore case, the other client holds a lease that is released only when its session ends.
        competitors.ExpireSession();
        await RecipeFixture.UntilAsync(
            () => Task.FromResult(fixture.Tree.Ephemerals().Count == 0 && client.Holds == 0),
            $"step {step} leaks nothing (znodes: {string.Join(", ", fixture.Tree.Ephemerals())}; session holds: {client.Holds})");
        return reached;
    }
}
