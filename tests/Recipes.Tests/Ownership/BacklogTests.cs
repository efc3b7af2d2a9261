using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Acquisitions that arrive faster than the servers answer wait in the process.</summary>
public sealed class BacklogTests : IAsyncDisposable
{
    // Long names of one length keep the window small.
    private static readonly int Window = EntryWindow.MaxBytes / EntryWindow.BytesOf(PathOf(0));
    private static readonly int Callers = 3 * Window;

    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_backlog_keeps_its_order_and_does_not_delay_other_requests_or_limit_the_held_locks()
    {
        await using RequestLog log = await RequestLog.StartAsync();
        await log.Client.CreateAsync("/locks");
        log.Proxy.BlackHole(FrameDirection.ToClient);

        Task<IDistributedLockHandle>[] calls = [.. Enumerable.Range(0, Callers).Select(i => log.Client.CreateLock(PathOf(i)).AcquireAsync().AsTask())];
        Task<Znode> later = log.Client.CreateAsync("/later").AsTask();
        log.Proxy.Heal();

        long[] tokens = [.. (await Task.WhenAll(calls).WaitAsync(Hang.Limit)).Select(static handle => handle.FencingToken)];
        Assert.Equal(tokens.Order(), tokens);
        Assert.InRange((await later).Stat.Czxid, tokens[Window - 1], tokens[Window]);
    }

    [Fact]
    public async Task A_backlog_that_is_older_than_the_operation_timeout_survives_a_short_outage()
    {
        FakeClient client = _fixture.NewClient();
        var time = new FakeTimeProvider();
        var locks = new DistributedLockProvider(RecipeContext.Of(client) with { Time = time }, new());
        using var answers = new SemaphoreSlim(0);
        var reconnected = new TaskCompletionSource();
        var steps = new ConcurrentQueue<string>();
        client.Before = (step, _, token) =>
        {
            steps.Enqueue(step);
            return step switch { "create" => answers.WaitAsync(token), "exists" => reconnected.Task.WaitAsync(token), _ => Task.CompletedTask };
        };
        Task[] calls = [.. Enumerable.Range(0, Window + 10).Select(i => locks.CreateLockAt(PathOf(i)).AcquireAsync().AsTask())];
        time.Advance(client.OperationTimeout);
        answers.Release();
        await RecipeFixture.UntilAsync(() => steps.Count(static step => step == "create") > Window, "the backlog moves");

        client.ConnectionProblem = "The server is down.";
        answers.Release();
        await RecipeFixture.UntilAsync(() => steps.Contains("exists", StringComparer.Ordinal), "the backlog waits for a server");
        time.Advance(client.OperationTimeout / 2);
        client.ConnectionProblem = null;
        reconnected.SetResult();
        answers.Release(calls.Length);

        await Task.WhenAll(calls).WaitAsync(Hang.Limit);
        Assert.Equal(calls.Length, client.Holds);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_backlog_fails_after_the_operation_timeout_only_during_an_outage(bool isOutage)
    {
        FakeClient client = _fixture.NewClient();
        var time = new FakeTimeProvider();
        RecipeContext context = RecipeContext.Of(client) with { Time = time };
        var window = new EntryWindow();
        var answer = new TaskCompletionSource<bool>();
        Task[] calls = [.. Enumerable.Range(0, Callers).Select(EnterAsync)];
        client.ConnectionProblem = isOutage ? "The server is down." : null;
        client.Before = static (_, _, token) => new TaskCompletionSource().Task.WaitAsync(token);

        time.Advance(client.OperationTimeout);
        answer.SetResult(true);

        await Task.WhenAny(Task.WhenAll(calls)).WaitAsync(Hang.Limit);
        Assert.Equal(isOutage ? Window : Callers, calls.Count(static call => call.IsCompletedSuccessfully));
        Assert.All(calls.Where(static call => call.IsFaulted), static call => Assert.IsType<ConnectionUnavailableException>(call.Exception!.InnerException));

        async Task EnterAsync(int number)
        {
            using EntryWindow.Slot? slot = await window.TakeAsync(context, PathOf(number), default, default);
            slot!.Sent();
            await answer.Task;
        }
    }

    [Fact]
    public async Task A_path_that_is_larger_than_the_window_enters_alone()
    {
        RecipeContext context = RecipeContext.Of(_fixture.NewClient());
        var window = new EntryWindow();
        EntryWindow.Slot? small = await window.TakeAsync(context, "/a", default, default);
        Task<EntryWindow.Slot?> large = window.TakeAsync(context, "/" + new string('a', EntryWindow.MaxBytes), default, default).AsTask();
        Assert.False(large.IsCompleted);

        small!.Dispose();

        using EntryWindow.Slot? slot = await large.WaitAsync(Hang.Limit);
        Assert.NotNull(slot);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_the_calls_for_one_lock_are_limited_by_their_number(bool isOneLock)
    {
        RecipeContext context = RecipeContext.Of(_fixture.NewClient());
        var window = new EntryWindow();

        Task<EntryWindow.Slot?>[] calls =
        [
            .. Enumerable.Range(0, EntryWindow.MaxPerLock + 1)
                .Select(i => window.TakeAsync(context, isOneLock ? "/a" : FormattableString.Invariant($"/a{i}"), default, default).AsTask()),
        ];

        Assert.Equal(isOneLock ? 1 : 0, calls.Count(static call => !call.IsCompleted));
        (await calls[0])!.Dispose();
        Assert.NotNull(await calls[^1].WaitAsync(Hang.Limit));
    }

    [Fact]
    public async Task Several_busy_locks_share_the_limit_of_one()
    {
        RecipeContext context = RecipeContext.Of(_fixture.NewClient());
        var window = new EntryWindow();

        Task<EntryWindow.Slot?>[] calls =
            [.. Enumerable.Range(0, 3000).Select(i => window.TakeAsync(context, $"/{"abcdef"[i % 6]}", default, default).AsTask())];

        Assert.InRange(calls.Count(static call => call.IsCompleted), EntryWindow.MaxPerLock, 700);
        foreach (Task<EntryWindow.Slot?> call in calls)
            (await call.WaitAsync(Hang.Limit))!.Dispose();
    }

    private static ZnodePath PathOf(int number) => "/locks/" + $"{number}".PadLeft(440, 'n');
}
