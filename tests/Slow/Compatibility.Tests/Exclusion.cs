using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>A lock of ours and one of a foreign program, which tells its steps as lines and goes on at a line.</summary>
internal static class Exclusion
{
    /// <summary>Holds a lock of ours and a peer's against each other.</summary>
    /// <param name="server">Where.</param>
    /// <param name="path">The lock.</param>
    /// <param name="startPeer">Starts the peer.</param>
    public static Task IsMutualAsync(PeerServer server, string path, Func<RunningProcess> startPeer)
    {
        IDistributedLock ours = server.Client.CreateLock(path);
        return IsMutualAsync(server, path, wait => ours.TryAcquireAsync(wait).AsTask(), startPeer);
    }

    /// <summary>We hold and the peer waits; the peer holds and we wait. Each hands over by releasing.</summary>
    /// <param name="server">Where.</param>
    /// <param name="path">The lock.</param>
    /// <param name="acquireAsync">Acquires our side, waiting so long.</param>
    /// <param name="startPeer">Starts the peer.</param>
    public static async Task IsMutualAsync(
        PeerServer server, string path, Func<TimeSpan, Task<IDistributedLockHandle?>> acquireAsync, Func<RunningProcess> startPeer)
    {
        IDistributedLockHandle held = (await acquireAsync(Hang.Limit))!;
        await using RunningProcess peer = startPeer();
        await HearAsync(peer, "at-once false");
        await BothQueueAsync(server, path);
        Assert.DoesNotContain("acquired", peer.Output, StringComparison.Ordinal);

        await held.DisposeAsync();
        await HearAsync(peer, "acquired");
        Assert.Null(await acquireAsync(TimeSpan.Zero));
        Task<IDistributedLockHandle?> waiting = acquireAsync(Hang.Limit);
        await BothQueueAsync(server, path);
        Assert.False(waiting.IsCompleted);
        await peer.WriteInputAsync("\n");

        await using IDistributedLockHandle? handle = await waiting.WaitAsync(Hang.Limit);
        Assert.True(await handle!.ConfirmAsync());
    }

    /// <summary>Waits for a line of a peer.</summary>
    /// <param name="peer">The peer.</param>
    /// <param name="line">The line.</param>
    /// <returns>The whole line.</returns>
    public static Task<string> HearAsync(RunningProcess peer, string line) =>
        peer.WaitForLineAsync(text => text.Equals("> " + line, StringComparison.Ordinal), Hang.Limit, TestContext.Current.CancellationToken);

    /// <summary>Waits until two contenders are in a queue.</summary>
    /// <param name="server">Where.</param>
    /// <param name="path">The queue.</param>
    /// <returns>A task.</returns>
    public static async Task BothQueueAsync(PeerServer server, string path)
    {
        using var limit = new CancellationTokenSource(Hang.Limit);
        await foreach (ChildrenView view in server.Client.WatchChildrenAsync(path, limit.Token))
        {
            if (view.Current is { Names.Count: 2 })
                return;
        }
    }
}
