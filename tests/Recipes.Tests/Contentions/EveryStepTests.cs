using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Every step that a recipe takes with its client fails in turn, before it takes effect and between effect and answer: there is no ghost,
/// no stuck waiter and no session kept for nothing.
/// </summary>
public sealed class EveryStepTests
{
    private delegate void Fault(FakeClient client, CancellationTokenSource cancel, ZnodePath path);

    public static TheoryData<string> Recipes => Contention.Names;

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task Cancelled_at_any_step_it_leaves_nothing(string recipe) =>
        AtEveryStepAsync(recipe, static (_, cancel, _) => cancel.Cancel(), mayFail: static e => e is OperationCanceledException);

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task When_the_session_ends_at_any_step_it_goes_on_with_the_next(string recipe) =>
        AtEveryStepAsync(recipe, static (client, _, _) => client.ExpireSession(), mayFail: e => recipe == "downgrade" && e is SessionLostException);

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task When_the_session_is_presumed_lost_at_any_step_its_znodes_are_deleted(string recipe) =>
        AtEveryStepAsync(recipe, static (client, _, _) => client.NoticeLoss(), mayFail: e => recipe == "downgrade" && e is SessionLostException);

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task When_an_answer_is_lost_at_any_step_it_fails_clean_or_goes_on(string recipe) =>
        AtEveryStepAsync(
            recipe,
            static (_, _, path) => throw new OutcomeUnknownException("The answer was lost.", path),
            mayFail: static e => e is OutcomeUnknownException);

    private static async Task AtEveryStepAsync(string recipe, Fault fault, Func<Exception, bool> mayFail)
    {
        int step = 0;
        while (await ReachesAsync(Contention.All[recipe], step, fault, mayFail))
            step++;
        Assert.InRange(step, 4, 200);
    }

    /// <summary>One acquisition with one fault.</summary>
    /// <returns>False if it has fewer steps.</returns>
    private static async Task<bool> ReachesAsync(Contention contention, int step, Fault fault, Func<Exception, bool> mayFail)
    {
        await using var world = new FakeWorld();
        FakeClient rivals = world.NewClient();
        FakeClient client = world.NewClient();
        IAsyncDisposable? rival = contention.RivalAsync is null ? null : await contention.RivalAsync(rivals);
        using var cancel = new CancellationTokenSource();
        bool reached = false;
        int taken = -1;
        client.Before = client.After = (name, path, token) =>
        {
            bool now = Interlocked.Increment(ref taken) == step;

            // What comes after the wait is reached only if the rival leaves.
            if (rival is not null && (now || name is "wait" or "watch"))
                _ = rival.DisposeAsync().AsTask();
            if (now)
            {
                reached = true;
                fault(client, cancel, path);
            }

            return Task.CompletedTask;
        };

        try
        {
            Acquired acquired = await contention.AcquireAsync(client, cancel.Token).WaitAsync(Hang.Limit);
            await RecipeWorld.UntilAsync(
                async (
                    ) => acquired.Lost.IsCancellationRequested || await acquired.ConfirmAsync(), $"step {step}: held or known to be lost");
            await acquired.Handle.DisposeAsync();
        }
        catch (Exception e) when (reached && mayFail(e))
        {
            // Told to the caller, as it should be.
        }

        // The second lease of the semaphore's rival lives until its session ends.
        rivals.ExpireSession();
        await RecipeWorld.UntilAsync(
            () => Task.FromResult(world.Tree.Ephemerals().Count == 0 && client.Holds == 0),
            $"after step {step} nothing is left, but there is {string.Join(", ", world.Tree.Ephemerals())}, and {client.Holds} holds");
        return reached;
    }
}
