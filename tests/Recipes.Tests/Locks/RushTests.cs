using System.Collections.Concurrent;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>Far more callers want one name than it can serve. Those that fail must cost little and must not block the others.</summary>
public sealed class RushTests : IAsyncLifetime
{
    private const string Name = "rush";
    private const string Path = "/locks/" + Name;
    private const int Callers = 300;
    private const int Leases = 10;

    private const int Window = EntryWindow.MaxPerLock;
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Overtime = TimeSpan.FromMilliseconds(250);

    private readonly FakeTimeProvider _time = new();
    private RequestLog _log = null!;
    private DistributedLockProvider _locks = null!;

    private int Creates => _log.Requests.Count(static type => type == OpCode.Create2);

    public async ValueTask InitializeAsync()
    {
        _log = await RequestLog.StartAsync();
        _locks = new(RecipeContext.Of(_log.Client) with { Time = _time }, new());
    }

    public ValueTask DisposeAsync() => _log.DisposeAsync();

    [Theory]
    [InlineData("semaphore")]
    [InlineData("three leases")]
    public async Task Waiters_that_time_out_together_create_few_leases(string kind)
    {
        await HoldAsync(kind);
        Task<IAsyncDisposable?>[] waiters = await QueueAsync(kind, Callers, Wait);
        long bytes = _log.ResponseBytes;

        _time.Advance(Wait);

        Assert.All(await Task.WhenAll(waiters).WaitAsync(Hang.Limit), Assert.Null);
        Assert.InRange(Creates - Callers, 0, Callers / 2);
        Assert.InRange((_log.ResponseBytes - bytes) / Callers, 1, 2000);
    }

    [Fact]
    public async Task Callers_that_time_out_in_a_backlog_create_few_znodes()
    {
        await HoldAsync("lock");
        _log.Proxy.BlackHole(FrameDirection.ToClient);
        Task<IAsyncDisposable?>[] waiters = await StartAsync("lock", Window + Callers, Wait);

        _time.Advance(Wait);
        await RecipeFixture.UntilAsync(() => _log.Requests.Contains(OpCode.GetChildren2), "the backlog counts the vacancies");
        _log.Proxy.Heal();

        Assert.All(await Task.WhenAll(waiters).WaitAsync(Hang.Limit), Assert.Null);
        Assert.InRange(Creates - Window, 0, Callers / 2);
    }

    [Fact]
    public async Task Readers_that_time_out_together_share_their_check_of_the_writers()
    {
        const int Writers = 20;
        await HoldAsync("write");
        await QueueAsync("write", Writers, Timeout.InfiniteTimeSpan);
        Task<IAsyncDisposable?>[] readers = await QueueAsync("read", Callers, Wait);

        _log.Proxy.BlackHole(FrameDirection.ToClient);
        _time.Advance(Wait);
        await _log.Other.SyncAsync(Path);
        _log.Proxy.Heal();

        Assert.All(await Task.WhenAll(readers).WaitAsync(Hang.Limit), Assert.Null);
        Assert.InRange(_log.StatReads.Count, 1, Callers * Writers / 2);
    }

    [Theory]
    [InlineData("lock")]
    [InlineData("composite")]
    [InlineData("write")]
    [InlineData("semaphore")]
    [InlineData("three leases")]
    public async Task A_crowd_that_cannot_wait_for_a_held_name_sends_few_requests(string kind)
    {
        await HoldAsync(kind);

        Assert.All(await Task.WhenAll(await OverlapAsync(kind)).WaitAsync(Hang.Limit), Assert.Null);

        Assert.InRange(_log.Requests.Count, 1, Callers / 3);
        Assert.InRange(_log.ResponseBytes / Callers, 0, 200);
        Assert.Empty(PerClient<Admission>.Of(_log.Client).Gates);
    }

    [Theory]
    [InlineData("lock", 1)]
    [InlineData("semaphore", Leases)]
    [InlineData("read", Callers)]
    public async Task A_crowd_that_cannot_wait_fills_every_vacancy(string kind, int holders)
    {
        IAsyncDisposable?[] handles = await Task.WhenAll(await OverlapAsync(kind)).WaitAsync(Hang.Limit);

        Assert.Equal(holders, handles.Count(static handle => handle is not null));
    }

    [Theory]
    [InlineData("lock", 5)]
    [InlineData("semaphore", Leases)]
    [InlineData("read", Callers)]
    public async Task Attempts_that_are_no_crowd_create_their_znodes_in_the_first_round_trip(string kind, int callers)
    {
        _log.Proxy.BlackHole(FrameDirection.ToClient);
        Task<IAsyncDisposable?>[] attempts = await StartAsync(kind, callers, TimeSpan.Zero);

        await RecipeFixture.UntilAsync(() => Creates == callers, "every create is sent");
        _log.Proxy.Heal();
        Assert.NotNull((await Task.WhenAll(attempts).WaitAsync(Hang.Limit))[0]);
    }

    [Fact]
    public async Task A_canceled_attempt_in_a_crowd_admits_the_next()
    {
        using var client = new FakeClient(new());
        await client.CreateAsync("/free");
        var steps = new ConcurrentQueue<string>();
        TaskCompletionSource counted = new(), created = new();
        client.Before = (step, _, token) =>
        {
            steps.Enqueue(step);
            return (step == "create" ? created : counted).Task.WaitAsync(token);
        };
        using CancellationTokenSource crowd = new(), first = new();

        // Five attempts go straight through, and the sixth starts a count. The last two share the next count, which admits one.
        Task[] earlier = [.. Enumerable.Range(0, 6).Select(_ => AttemptAsync(crowd.Token))];
        await RecipeFixture.UntilAsync(() => steps.Contains("children", StringComparer.Ordinal), "a count is in flight");
        Task<IDistributedLockHandle?> admitted = AttemptAsync(first.Token), next = AttemptAsync(CancellationToken.None);
        await crowd.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(earlier).WaitAsync(Hang.Limit));
        counted.SetResult();
        await RecipeFixture.UntilAsync(() => steps.Count(static step => step == "create") == 6, "one attempt is admitted");

        await first.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => admitted.WaitAsync(Hang.Limit));
        created.SetResult();

        Assert.NotNull(await next.WaitAsync(Hang.Limit));
        Assert.Empty(PerClient<Admission>.Of(client).Gates);

        Task<IDistributedLockHandle?> AttemptAsync(CancellationToken token) => client.CreateLock("/free").TryAcquireAsync(TimeSpan.Zero, token).AsTask();
    }

    [Fact]
    public async Task Every_caller_in_a_crowd_learns_that_it_may_not_take_a_free_lock()
    {
        await _log.Other.CreateAsync(Path, default, new() { PersistentParents = true });
        await _log.Other.SetAclAsync(Path, Acl.ReadOnly);

        foreach (Task<IAsyncDisposable?> attempt in await OverlapAsync("lock", callers: 20))
            await Assert.ThrowsAsync<AccessDeniedException>(() => attempt.WaitAsync(Hang.Limit));
    }

    [Theory]
    [InlineData("lock")]
    [InlineData("write")]
    [InlineData("read")]
    [InlineData("semaphore")]
    public async Task In_a_rush_the_first_waiters_outlast_their_timeout_and_acquire(string kind)
    {
        IAsyncDisposable held = await HoldAsync(kind);
        Task<IAsyncDisposable?>[] waiters = await TimeOutAfterOthersAsync(kind, timeouts: 16, arrivals: 1);
        Assert.All(await Task.WhenAll(waiters[5..]).WaitAsync(Hang.Limit), Assert.Null);

        await held.DisposeAsync();

        foreach (Task<IAsyncDisposable?> waiter in waiters[..5])
        {
            await using IAsyncDisposable? handle = await waiter.WaitAsync(Hang.Limit);
            Assert.NotNull(handle);
        }
    }

    [Fact]
    public async Task Overtime_ends_while_the_lock_stays_held()
    {
        await HoldAsync("lock");
        Task<IAsyncDisposable?>[] waiters = await TimeOutAfterOthersAsync("lock", timeouts: 16, arrivals: 1);

        _time.Advance(Overtime);

        Assert.All(await Task.WhenAll(waiters).WaitAsync(Hang.Limit), Assert.Null);
    }

    [Theory]
    [InlineData(15, Callers)]
    [InlineData(Callers, 0)]
    public async Task Waiters_time_out_on_time_if_few_others_did_or_no_caller_has_arrived_since(int timeouts, int arrivals)
    {
        await HoldAsync("lock");

        Task<IAsyncDisposable?>[] waiters = await TimeOutAfterOthersAsync("lock", timeouts, arrivals);

        Assert.All(await Task.WhenAll(waiters).WaitAsync(Hang.Limit), Assert.Null);
    }

    /// <summary>Returns waiters whose timeout has just elapsed. During their wait, some callers timed out and then others arrived.</summary>
    private async Task<Task<IAsyncDisposable?>[]> TimeOutAfterOthersAsync(string kind, int timeouts, int arrivals)
    {
        Task<IAsyncDisposable?>[] earlier = await QueueAsync(kind, timeouts, Wait / 2);
        Task<IAsyncDisposable?>[] waiters = await QueueAsync(kind, 12, Wait);
        _time.Advance(Wait / 2);
        await Task.WhenAll(earlier).WaitAsync(Hang.Limit);
        await QueueAsync(kind, arrivals, Timeout.InfiniteTimeSpan);
        _time.Advance(Wait / 2);
        return waiters;
    }

    /// <summary>Starts callers, and waits until each has received its znode and joined the client's queue.</summary>
    private async Task<Task<IAsyncDisposable?>[]> QueueAsync(string kind, int callers, TimeSpan wait)
    {
        Task<IAsyncDisposable?>[] waiters = await StartAsync(kind, callers, wait);
        await (kind switch
        {
            "lock" => _log.UntilJoinedAsync(Path, QueueRules.Mutex().Kinds[0]),
            "read" or "write" => _log.UntilJoinedAsync(Path, QueueRules.ReaderWriter().Kinds[kind == "read" ? 0 : 1]),
            _ => _log.UntilJoinedAsync(Path + "/locks", QueueRules.Mutex().Kinds[0]),
        });
        return waiters;
    }

    private async Task<Task<IAsyncDisposable?>[]> OverlapAsync(string kind, int callers = Callers)
    {
        _log.Proxy.BlackHole(FrameDirection.ToClient);
        Task<IAsyncDisposable?>[] attempts = await StartAsync(kind, callers, TimeSpan.Zero);
        _log.Proxy.Heal();
        return attempts;
    }

    // Without a synchronization context, each call sends its first request before it returns its task.
    private Task<Task<IAsyncDisposable?>[]> StartAsync(string kind, int callers, TimeSpan wait) =>
        Task.Run(() => Enumerable.Range(0, callers).Select(_ => TryAsync(kind, wait)).ToArray());

    private async Task<IAsyncDisposable?> TryAsync(string kind, TimeSpan wait) => kind switch
    {
        "lock" => await _locks.CreateLock(Name).TryAcquireAsync(wait),
        "composite" => await _locks.CreateCompositeLock([Name, "second"]).TryAcquireAsync(wait),
        "write" => await _locks.CreateReaderWriterLock(Name).TryAcquireWriteLockAsync(wait),
        "read" => await _locks.CreateReaderWriterLock(Name).TryAcquireReadLockAsync(wait),
        "semaphore" => await _locks.CreateSemaphore(Name, Leases).TryAcquireAsync(wait),
        _ => await _locks.CreateSemaphore(Name, Leases).TryAcquireAsync(3, wait),
    };

    private async Task<IAsyncDisposable> HoldAsync(string kind) => kind switch
    {
        "lock" or "composite" => await _log.Other.CreateLock(Path).AcquireAsync(),
        "read" or "write" => await _log.Other.CreateReaderWriterLock(Path).AcquireWriteLockAsync(),
        _ => (await _log.Other.CreateSemaphore(Path, Leases).TryAcquireAsync(Leases))!,
    };
}
