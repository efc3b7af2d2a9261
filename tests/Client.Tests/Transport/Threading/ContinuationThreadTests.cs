using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>A caller's continuation may run on the session's I/O thread, but must not be able to block the session.</summary>
public sealed class ContinuationThreadTests(EmbeddedServerFixture server) : IClassFixture<EmbeddedServerFixture>
{
    private const string SessionThread = "coordination client";

    [Fact]
    public async Task With_only_one_caller_continuations_run_inline_on_the_IO_thread()
    {
        await using CoordinationClient client = server.Connect();
        await client.ConnectAsync(Cancellation);

        int inPlace = await Task.Run(async () =>
        {
            int found = 0;
            for (int i = 0; i < 200; i++)
            {
                await client.ExistsAsync("/", Cancellation);
                found += Thread.CurrentThread.Name == SessionThread ? 1 : 0;
            }

            return found;
        });

        Assert.True(inPlace > 0, "No continuation ran on the I/O thread.");
    }

    [Fact]
    public async Task Continuations_of_several_callers_run_in_parallel()
    {
        await using CoordinationClient client = server.Connect();
        await client.ConnectAsync(Cancellation);

        // Each caller blocks until the other arrives, which would deadlock if they shared a thread.
        for (int i = 0; i < 20; i++)
        {
            using var both = new Barrier(2);
            Task<bool>[] callers = [.. Enumerable.Range(0, 2).Select(_ => Task.Run(async () =>
            {
                await client.ExistsAsync("/", Cancellation);
                return both.SignalAndWait(Hang.Limit, Cancellation);
            }))];
            Assert.All(await Task.WhenAll(callers), Assert.True);
        }
    }

    [Fact]
    public async Task A_continuation_that_blocks_on_another_call_still_gets_its_response()
    {
        await using CoordinationClient client = server.Connect();
        await client.ConnectAsync(Cancellation);

        await Task.Run(async () =>
        {
            for (int i = 0; i < 50; i++)
            {
                await client.ExistsAsync("/", Cancellation);
                Assert.True(client.ExistsAsync("/", Cancellation).AsTask().Wait(Hang.Limit, Cancellation));
            }
        });
    }

    [Fact]
    public async Task A_continuation_that_blocks_forever_does_not_stop_the_session()
    {
        var clock = new ObservedTimeProvider();
        await using CoordinationClient client = server.Connect(clock: clock);
        SessionInfo session = await client.ConnectAsync(Cancellation);
        using IDisposable hold = client.HoldSession();
        using var release = new ManualResetEventSlim();
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        Task blocking = Task.Run(async () =>
        {
            do
                await client.ExistsAsync("/", Cancellation);
            while (Thread.CurrentThread.Name != SessionThread);
            blocked.SetResult();
            release.Wait(Cancellation);
        });
        await blocked.Task.WaitAsync(Cancellation);

        // If the blocked continuation stopped the heartbeats, the session would be lost during this wait.
        TimeSpan safeFor = session.SafeFor;
        for (int i = 0; i < 5; i++)
        {
            clock.Advance(session.Timeout / 5);
            await Eventually.HoldsAsync(() => session.SafeFor == safeFor, static () => "no heartbeat was answered");
        }

        Assert.False(session.Lost.IsCancellationRequested);
        Assert.NotNull(await client.ExistsAsync("/", Cancellation));
        release.Set();
        await blocking;
        Assert.Equal(session.Id, client.Session.Id);
    }

    [Fact]
    public async Task Every_call_and_watch_completes_while_the_IO_thread_is_being_replaced()
    {
        await using CoordinationClient client = server.Connect();
        await client.ConnectAsync(Cancellation);
        string[] paths = [.. Enumerable.Range(0, 4).Select(_ => "/" + Guid.NewGuid().ToString("N"))];

        await Task.WhenAll(paths.Select((path, seed) => Task.Run(async () =>
        {
            var random = new Random(seed);
            for (int i = 0; i < TestScale.Of(50, 150, 150); i++)
            {
                await client.CreateAsync(path, default, cancellationToken: Cancellation);
                Task gone = client.WaitUntilDeletedAsync(path, Cancellation).AsTask();
                if (random.Next(8) == 0)
                    Thread.Sleep(random.Next(6));
                if (random.Next(4) == 0)
                    Assert.True(client.DeleteAsync(path, cancellationToken: Cancellation).AsTask().Result);
                else
                    await client.DeleteAsync(path, cancellationToken: Cancellation);
                await gone;
            }
        })));
    }
}
