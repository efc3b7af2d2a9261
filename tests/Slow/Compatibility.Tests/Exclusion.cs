using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>
/// Checks mutual exclusion against a Curator or kazoo process (the peer). After each step, the peer prints a line and waits for input.
/// </summary>
internal static class Exclusion
{
    /// <summary>Asserts that a Coordination lock and a peer's lock exclude each other.</summary>
    public static Task IsMutualAsync(PeerServer server, string path, Func<RunningProcess> startPeer)
    {
        IDistributedLock coordination = server.Client.CreateLock(path);
        return IsMutualAsync(server, path, wait => coordination.TryAcquireAsync(wait).AsTask(), startPeer);
    }

    /// <summary>
    /// Asserts that the peer waits while the test holds the lock, and vice versa. <paramref name="acquireAsync"/> acquires the test's lock
    /// with the given timeout.
    /// </summary>
    public static async Task IsMutualAsync(
        PeerServer server, string path, Func<TimeSpan, Task<IDistributedLockHandle?>> acquireAsync, Func<RunningProcess> startPeer)
    {
        IDistributedLockHandle held = (await acquireAsync(Hang.Limit))!;
        await using RunningProcess peer = startPeer();
        await ExpectLineAsync(peer, "at-once false");
        await BothQueueAsync(server, path);
        Assert.DoesNotContain("acquired", peer.Output, StringComparison.Ordinal);

        await held.DisposeAsync();
        await ExpectLineAsync(peer, "acquired");
        Assert.Null(await acquireAsync(TimeSpan.Zero));
        Task<IDistributedLockHandle?> waiting = acquireAsync(Hang.Limit);
        await BothQueueAsync(server, path);
        Assert.False(waiting.IsCompleted);
        await peer.WriteInputAsync("\n");

        await using IDistributedLockHandle? handle = await waiting.WaitAsync(Hang.Limit);
        Assert.True(await handle!.ConfirmAsync());
    }

    /// <summary>Asserts that a mutex waits for a peer that has acquired a lock of any kind at once, and that only readers share it.</summary>
    public static async Task WaitsForPeerAsync(PeerServer server, string path, RunningProcess peer, bool isReader)
    {
        await ExpectLineAsync(peer, "at-once true");
        IDistributedReaderWriterLock shared = server.Client.CreateReaderWriterLock(path);
        Assert.Null(await shared.TryAcquireWriteLockAsync());
        await using (IDistributedLockHandle? reader = await shared.TryAcquireReadLockAsync())
            Assert.Equal(isReader, reader is not null);
        Assert.Null(await server.Client.CreateLock(path).TryAcquireAsync());

        Task<IDistributedLockHandle> waiting = server.Client.CreateLock(path).AcquireAsync().AsTask();
        await BothQueueAsync(server, path);
        await peer.WriteInputAsync("\n");

        await using IDistributedLockHandle handle = await waiting.WaitAsync(Hang.Limit);
        Assert.True(await handle.ConfirmAsync());
    }

    public static Task<string> ExpectLineAsync(RunningProcess peer, string line) =>
        peer.WaitForLineAsync(text => text.Equals("> " + line, StringComparison.Ordinal), Hang.Limit, TestContext.Current.CancellationToken);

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
