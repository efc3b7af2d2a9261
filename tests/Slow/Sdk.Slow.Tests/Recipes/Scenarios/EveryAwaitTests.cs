using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Like <see cref="EveryCutTests"/>, but in memory. A fault is injected at every call that a recipe awaits, both before and after the call
/// takes effect.
/// </summary>
public sealed class EveryAwaitTests
{
    private const int AtOnce = 16;

    private static readonly int Places = TestScale.Of(8, int.MaxValue, int.MaxValue);

    private delegate void Fault(ScenarioContext context, FakeClient client, CancellationTokenSource cancel, ZnodePath path, bool isResponse);

    public static TheoryData<string> Recipes => Scenario.Writers;

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task Canceling_a_recipe_during_any_client_call_leaves_no_znode_behind(string recipe) =>
        AtEveryCallAsync(recipe, static (_, _, cancel, _, _) => cancel.Cancel());

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task A_recipe_continues_with_a_new_session_if_its_session_expires_during_any_client_call(string recipe) =>
        AtEveryCallAsync(recipe, static (context, client, _, _, _) =>
        {
            context.MarkExpiring(client.Session.Id);
            client.ExpireSession();
        });

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task Mutual_exclusion_holds_if_the_session_is_presumed_lost_during_any_client_call(string recipe) =>
        AtEveryCallAsync(recipe, static (_, client, _, _, _) => _ = client.NoticeLossInTimeAsync());

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task A_recipe_keeps_its_guarantees_if_the_response_to_any_client_call_is_lost(string recipe) =>
        AtEveryCallAsync(recipe, static (_, _, _, path, isResponse) =>
        {
            // Drop only the responses to writes, because the client retries reads itself.
            if (isResponse)
                throw new OutcomeUnknownException("The response was lost.", path);
        });

    private static async Task AtEveryCallAsync(string recipe, Fault fault)
    {
        int calls = 0;
        await OnceAsync(recipe, int.MaxValue, (_, _, _, _, _) => { }, () => Interlocked.Increment(ref calls));
        int met = 0;
        int[] places = [.. ScenarioRunner.Spread(calls, Places)];
        await Parallel.ForEachAsync(places, new ParallelOptions { MaxDegreeOfParallelism = AtOnce }, async (place, _) =>
            await OnceAsync(
                recipe,
                place,
                (context, client, cancel, path, isResponse) =>
                {
                    Interlocked.Increment(ref met);
                    fault(context, client, cancel, path, isResponse);
                },
                static () => { }));
        Assert.NotEqual(0, met);
    }

    private static async Task OnceAsync(string recipe, int place, Fault fault, Action counted)
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        using var cancel = new CancellationTokenSource();
        var context = new ScenarioContext(client, fixture.NewClient(), "/stage");
        int left = place;
        await ScenarioRunner.RunAsync(
            recipe,
            context,
            () =>
            {
                client.Before = (_, path, _) => CallAsync(path, isResponse: false);
                client.After = (_, path, _) => CallAsync(path, isResponse: true);
                return $"at call {place}";
            },
            cancel.Token);

        // If the session is lost, disposing a handle returns before the release has finished, so wait for the release.
        await RecipeFixture.UntilAsync(() => client.Holds == 0, $"{recipe}, at call {place}: all holds on the session are released");

        Task CallAsync(ZnodePath path, bool isResponse)
        {
            counted();
            if (Interlocked.Decrement(ref left) == 0)
                fault(context, client, cancel, path, isResponse);
            return Task.CompletedTask;
        }
    }
}
