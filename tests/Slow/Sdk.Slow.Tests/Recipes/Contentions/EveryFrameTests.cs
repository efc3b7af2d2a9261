using Coordination.Client;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>
/// Like <see cref="EveryStepTests"/>, with the real client and server. At the n-th frame of an acquisition, the session is expired or the
/// connection is cut. No caller may hang, and no znode may remain.
/// </summary>
public sealed class EveryFrameTests
{
    // Every recipe sends at least four frames: create, list, confirm ownership and delete. A fault planned for a later frame may never
    // trigger.
    private const int CertainFrames = 4;

    public static TheoryData<string> Recipes => Contention.Names;

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task Session_expiry_at_any_protocol_frame_of_an_acquisition_leaves_no_znode_and_no_hanging_waiter(string recipe) =>
        AtEveryFrameAsync(recipe, static async (server, proxy, client, direction, frame) =>
        {
            var met = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            int left = frame;
            proxy.Filter = passing =>
            {
                // Withholds this frame and all later ones until the session has expired.
                if (passing.Direction == direction && Interlocked.Decrement(ref left) == 0)
                {
                    proxy.BlackHole();
                    met.TrySetResult();
                }

                return FrameVerdict.Forward;
            };
            await met.Task;
            await server.ExpireSessionAsync(client.Session.Id);
            proxy.Heal();
        });

    [Theory]
    [MemberData(nameof(Recipes))]
    public Task A_disconnect_at_any_protocol_frame_of_an_acquisition_leaves_no_znode_and_no_hanging_waiter(string recipe) =>
        AtEveryFrameAsync(recipe, static (_, proxy, _, direction, frame) => proxy.OnFrame(direction, frame, FrameVerdict.Cut));

    private static async Task AtEveryFrameAsync(
        string recipe, Func<EmbeddedServer, FaultProxy, CoordinationClient, FrameDirection, int, Task> fault)
    {
        Contention contention = Contention.All[recipe];
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var observer = CoordinationClient.Create(server.ConnectionString);
        int frames = TestScale.Of(5, 8, 24);
        for (int frame = 1; frame <= frames; frame++)
        {
            foreach (FrameDirection direction in (FrameDirection[])[FrameDirection.ToServer, FrameDirection.ToClient])
            {
                await OnceAsync(
                    frame <= CertainFrames, contention, server, observer, (proxy, client) => fault(server, proxy, client, direction, frame),
                    $"{direction} {frame}");
            }
        }
    }

    /// <summary>Runs one acquisition with a fault. If <paramref name="mustHappen"/> is set, the fault must trigger.</summary>
    private static async Task OnceAsync(
        bool mustHappen, Contention contention, EmbeddedServer server, CoordinationClient observer, Func<FaultProxy, CoordinationClient, Task> fault, string where)
    {
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using var competitors = CoordinationClient.Create(server.ConnectionString);
        await using var client = CoordinationClient.Create(proxy.ConnectionString);
        await client.ConnectAsync();
        if (contention.CompeteAsync is not null)
            await contention.CompeteAsync(competitors);
        IReadOnlyList<string> before = await RecipeFixture.ChildrenAsync(observer, contention.Queues[^1]);
        Task met = fault(proxy, client);

        Task<Acquired> acquiring = contention.AcquireAsync(client, CancellationToken.None);

        // The competitor releases its lock once the fault has triggered, or once the client under test waits in the recipe's last queue.
        await RecipeFixture.UntilAsync(
            async () => met.IsCompleted || acquiring.IsCompleted
                || (await RecipeFixture.ChildrenAsync(observer, contention.Queues[^1])).Except(before, StringComparer.Ordinal).Any(),
            $"{where}: the fault has triggered or the client is waiting");
        await competitors.DisposeAsync();
        try
        {
            Acquired acquired = await acquiring.WaitAsync(Hang.Limit);
            await RecipeFixture.UntilAsync(
                async () => acquired.Lost.IsCancellationRequested || await acquired.ConfirmAsync(),
                $"{where}: the lock is held or reported lost");
            await acquired.Handle.DisposeAsync();
        }
        catch (Exception e) when (e is SessionLostException or OutcomeUnknownException)
        {
            // The recipe reported the fault, so this client does not hold the lock.
        }

        foreach (string queue in contention.Queues)
            await RecipeFixture.UntilChildrenAsync(observer, queue, 0);
        if (mustHappen)
            await met.WaitAsync(Hang.Limit);
    }
}
