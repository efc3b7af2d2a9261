using Coordination.Sdk.Slow.Tests;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>Tests that the client works without the thread pool and without the caller's synchronization context.</summary>
[Collection(nameof(Exclusive))]
public sealed class ThreadingTests(ApacheFixture server) : IClassFixture<ApacheFixture>
{
    /// <summary>
    /// If the blocked pool stopped the heartbeats, the session would be lost one second before its timeout. The timeout is long enough for
    /// a busy machine.
    /// </summary>
    [Fact]
    public async Task A_session_survives_when_the_thread_pool_is_blocked_for_longer_than_the_session_timeout()
    {
        await using CoordinationClient client = server.Connect(TimeSpan.FromSeconds(4));
        using IDisposable hold = client.HoldSession();
        SessionInfo session = await client.ConnectAsync(TestContext.Current.CancellationToken);
        var result = new TaskCompletionSource<(bool Lost, TimeSpan SafeFor, int Blocked)>(TaskCreationOptions.RunContinuationsAsynchronously);

        new Thread(() => result.SetResult(BlockPool(session, session.Timeout * 1.5))) { IsBackground = true }.Start();
        (bool lost, TimeSpan safeFor, int blocked) = await result.Task;

        Assert.True(blocked > 0);
        Assert.False(lost);
        Assert.True(safeFor > TimeSpan.Zero);
        Assert.Equal(session.Id, client.Session.Id);
    }

    [Fact]
    public async Task Client_calls_complete_while_the_synchronization_context_of_the_caller_is_blocked()
    {
        await using CoordinationClient client = server.Connect();
        var result = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);

        new Thread(() =>
        {
            SynchronizationContext.SetSynchronizationContext(new BlockedContext());
            using var done = new ManualResetEventSlim();
            _ = UseAsync(client).ContinueWith(_ => done.Set(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            result.SetResult(done.Wait(TimeSpan.FromSeconds(30)));
        })
        { IsBackground = true }.Start();

        Assert.True(await result.Task);
    }

    // Starts calls from the blocked context. The caller then blocks until they complete.
    private static Task<bool> UseAsync(CoordinationClient client)
    {
        Protocol.ZnodePath path = "/" + Guid.NewGuid().ToString("N") + "/x";
        return Task.WhenAll(
            client.CreateAsync(path, default, new() { CreateParents = true, SurviveLostReply = true }).AsTask(),
            client.TryGetAsync(path).AsTask(),
            client.BeginTransaction().Create("/" + Guid.NewGuid().ToString("N")).TryCommitAsync().AsTask(),
            client.WaitUntilDeletedAsync("/" + Guid.NewGuid().ToString("N")).AsTask()).ContinueWith(
                static done => done.IsCompletedSuccessfully,
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default);
    }

    private static (bool Lost, TimeSpan SafeFor, int Blocked) BlockPool(SessionInfo session, TimeSpan time)
    {
        using var release = new ManualResetEventSlim();
        using var ended = new CountdownEvent(256);
        int blocked = 0;
        for (int i = 0; i < ended.InitialCount; i++)
        {
            ThreadPool.UnsafeQueueUserWorkItem(_ =>
            {
                Interlocked.Increment(ref blocked);
                release.Wait();
                ended.Signal();
            }, null);
        }

        // This wait ends early only if the session is lost.
        session.Lost.WaitHandle.WaitOne(time);
        var seen = (session.Lost.IsCancellationRequested, session.SafeFor, Volatile.Read(ref blocked));
        release.Set();
        ended.Wait();
        return seen;
    }
}
