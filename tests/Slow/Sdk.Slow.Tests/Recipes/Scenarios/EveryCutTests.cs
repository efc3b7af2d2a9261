using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Runs each recipe once to count its frames in both directions, and then once per frame with a fault at that frame. The recipe must keep
/// its guarantees: no caller hangs, no two holders overlap, and no znode remains.
/// </summary>
public sealed class EveryCutTests
{
    private const int AtOnce = 8;

    /// <summary>How many frames per direction get a fault. A quick test run uses only the first, the last and two in between.</summary>
    private static readonly int Places = TestScale.Of(4, int.MaxValue, int.MaxValue);

    public static TheoryData<string> Recipes => Scenario.Names;

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task A_recipe_keeps_its_guarantees_if_the_connection_is_cut_at_any_protocol_frame(string recipe) =>
        AtEveryFrameAsync(recipe, static (_, _, _) => FrameVerdict.Cut);

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task A_recipe_keeps_its_guarantees_if_its_session_expires_at_any_protocol_frame(string recipe) => AtEveryFrameAsync(recipe, static (server, trial, _) =>
    {
        // Withholds this frame and all later ones until the session has expired.
        trial.Proxy.BlackHole();
        trial.Fault = Task.Run(async () =>
        {
            long session = trial.ScenarioContext.Client.Session.Id;
            trial.ScenarioContext.MarkExpiring(session);
            await server.ExpireSessionAsync(session);
            trial.Proxy.Heal();
        });
        return FrameVerdict.Forward;
    });

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task A_recipe_keeps_its_guarantees_if_it_is_canceled_at_any_protocol_frame(string recipe) => AtEveryFrameAsync(recipe, static (_, trial, cancel) =>
    {
        trial.Fault = cancel.CancelAsync();
        return FrameVerdict.Forward;
    });

    private static async Task AtEveryFrameAsync(string recipe, Func<EmbeddedServer, Trial, CancellationTokenSource, FrameVerdict> fault)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new() { Configure = static options => options.ExtendedTypes = true });
        await using var others = CoordinationClient.Create(server.ConnectionString);
        int[] frames = [0, 0];
        await OnceAsync(server, others, "/undisturbed", recipe, "undisturbed", (_, _, frame) =>
        {
            Interlocked.Increment(ref frames[(int)frame.Direction]);
            return FrameVerdict.Forward;
        });

        int met = 0;
        (FrameDirection Direction, int Number)[] places =
        [
            .. ScenarioRunner.Spread(frames[0], Places).Select(static n => (FrameDirection.ToServer, n)),
            .. ScenarioRunner.Spread(frames[1], Places).Select(static n => (FrameDirection.ToClient, n)),
        ];
        await Parallel.ForEachAsync(places, new ParallelOptions { MaxDegreeOfParallelism = AtOnce }, async (place, _) =>
        {
            int left = place.Number;
            await OnceAsync(server, others, $"/{place.Direction}-{place.Number}", recipe, $"at frame {place.Number} {place.Direction}", (trial, cancel, frame) =>
            {
                if (frame.Direction != place.Direction || Interlocked.Decrement(ref left) != 0)
                    return FrameVerdict.Forward;
                Interlocked.Increment(ref met);
                return fault(server, trial, cancel);
            });
        });

        // The number of frames depends on contention, so a run may end before it reaches the frame chosen for its fault.
        Assert.NotEqual(0, met);
    }

    private static async Task OnceAsync(
        EmbeddedServer server,
        CoordinationClient others,
        ZnodePath root,
        string recipe,
        string what,
        Func<Trial, CancellationTokenSource, ProxiedFrame, FrameVerdict> filter)
    {
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var client = CoordinationClient.Create(proxy.ConnectionString);
        await client.ConnectAsync();
        using var cancel = new CancellationTokenSource();
        var trial = new Trial(proxy, new ScenarioContext(client, others, root));
        await ScenarioRunner.RunAsync(
            recipe,
            trial.ScenarioContext,
            () =>
            {
                proxy.Filter = frame => filter(trial, cancel, frame);
                return what;
            },
            cancel.Token);
        await trial.Fault;
    }

    private sealed record Trial(FaultProxy Proxy, ScenarioContext ScenarioContext)
    {
        public Task Fault { get; set; } = Task.CompletedTask;
    }
}
