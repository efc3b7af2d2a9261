using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>What follows an answer may run on the session's thread, and must not be able to hold the session.</summary>
public sealed class AnswerThreadTests(OurFixture server) : IClassFixture<OurFixture>
{
    private const string SessionThread = "coordination client";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_lone_caller_goes_on_where_his_answer_was_read()
    {
        await using CoordinationClient client = server.Connect();
        await client.ConnectAsync(Cancelled);

        int inPlace = await Task.Run(async () =>
        {
            int found = 0;
            for (int i = 0; i < 200; i++)
            {
                await client.ExistsAsync("/", Cancelled);
                found += Thread.CurrentThread.Name == SessionThread ? 1 : 0;
            }

            return found;
        });

        Assert.True(inPlace > 0, "Every answer woke a thread of the pool.");
    }

    [Fact]
    public async Task Several_callers_go_on_side_by_side()
    {
        await using CoordinationClient client = server.Connect();
        await client.ConnectAsync(Cancelled);

        // Each waits on its thread for the other one to arrive: on one thread, the second never would.
        for (int i = 0; i < 20; i++)
        {
            using var both = new Barrier(2);
            Task<bool>[] callers = [.. Enumerable.Range(0, 2).Select(_ => Task.Run(async () =>
            {
                await client.ExistsAsync("/", Cancelled);
                return both.SignalAndWait(Hang.Limit, Cancelled);
            }))];
            Assert.All(await Task.WhenAll(callers), Assert.True);
        }
    }

    [Fact]
    public async Task Whoever_blocks_after_an_answer_is_answered_all_the_same()
    {
        await using CoordinationClient client = server.Connect();
        await client.ConnectAsync(Cancelled);

        await Task.Run(async () =>
        {
            for (int i = 0; i < 50; i++)
            {
                await client.ExistsAsync("/", Cancelled);
                Assert.True(client.ExistsAsync("/", Cancelled).AsTask().Wait(Hang.Limit, Cancelled));
            }
        });
    }

    [Fact]
    public async Task Whoever_blocks_for_good_keeps_a_thread_and_not_the_session()
    {
        var clock = new ObservedTimeProvider();
        await using CoordinationClient client = server.Connect(clock: clock);
        SessionInfo session = await client.ConnectAsync(Cancelled);
        using IDisposable hold = client.HoldSession();
        using var release = new ManualResetEventSlim();
        var blocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        Task blocking = Task.Run(async () =>
        {
            do
                await client.ExistsAsync("/", Cancelled);
            while (Thread.CurrentThread.Name != SessionThread);
            blocked.SetResult();
            release.Wait(Cancelled);
        });
        await blocked.Task.WaitAsync(Cancelled);

        // Without heartbeats the session would be lost before its timeout has passed.
        TimeSpan safeFor = session.SafeFor;
        for (int i = 0; i < 5; i++)
        {
            clock.Advance(session.Timeout / 5);
            await Eventually.HoldsAsync(() => session.SafeFor == safeFor, Hang.Limit, static () => "no heartbeat was answered", Cancelled);
        }

        Assert.False(session.Lost.IsCancellationRequested);
        Assert.NotNull(await client.ExistsAsync("/", Cancelled));
        release.Set();
        await blocking;
        Assert.Equal(session.Id, client.Session.Id);
    }

    [Fact]
    public async Task Nobody_is_forgotten_while_threads_come_and_go()
    {
        await using CoordinationClient client = server.Connect();
        await client.ConnectAsync(Cancelled);
        string[] paths = [.. Enumerable.Range(0, 4).Select(_ => "/" + Guid.NewGuid().ToString("N"))];

        await Task.WhenAll(paths.Select((path, seed) => Task.Run(async () =>
        {
            var random = new Random(seed);
            for (int i = 0; i < ProofScale.Of(50, 150, 150); i++)
            {
                await client.CreateAsync(path, default, cancellationToken: Cancelled);
                Task gone = client.WaitUntilDeletedAsync(path, Cancelled).AsTask();
                if (random.Next(8) == 0)
                    Thread.Sleep(random.Next(6));
                if (random.Next(4) == 0)
                    Assert.True(client.DeleteAsync(path, cancellationToken: Cancelled).AsTask().Result);
                else
                    await client.DeleteAsync(path, cancellationToken: Cancelled);
                await gone;
            }
        })));
    }
}
