using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>The base class of tests whose callers run on two clients, with one fake clock and one log.</summary>
public abstract class LockCallers : IAsyncLifetime
{
    protected const string Busy = "Another caller holds it.";

    /// <summary>A timeout that ends before a long wait is logged.</summary>
    protected static readonly TimeSpan Short = TimeSpan.FromSeconds(3);

    protected static readonly TimeSpan FiveSeconds = TimeSpan.FromSeconds(5);

    protected static string Me => RecipeContext.DefaultIdentity;

    protected ObservedTimeProvider Clock { get; } = new();

    protected FakeLogger Logger { get; } = new();

    /// <summary>The locks of the client whose requests are recorded.</summary>
    protected IDistributedLockProvider One { get; private set; } = null!;

    protected IDistributedLockProvider Two { get; private set; } = null!;

    protected string[] Warnings => Messages(3016);

    private protected RequestLog Log { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Log = await RequestLog.StartAsync();
        One = LocksOf(Log.Client);
        Two = LocksOf(Log.Other);
    }

    public async ValueTask DisposeAsync()
    {
        await Log.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    protected static async Task<string> TimeoutOfAsync(Task call) =>
        (await Assert.ThrowsAsync<LockTimeoutException>(() => call.WaitAsync(Hang.Limit))).Message;

    /// <summary>Holds one lock, and then requests another. The async method gives the caller an execution context of its own.</summary>
    protected static async Task NestAsync(IDistributedLockProvider locks, string held, string awaited, TimeSpan? timeout, Task? proceed = null)
    {
        await using IDistributedLockHandle outer = await locks.CreateLock(held).AcquireAsync();
        await (proceed ?? Task.CompletedTask);
        await using IDistributedLockHandle inner = await locks.CreateLock(awaited).AcquireAsync(timeout);
    }

    /// <summary>Acquires a lock for another caller. The async method hides it from the test's execution context.</summary>
    protected static async Task<IDistributedLockHandle> HoldElsewhereAsync(IDistributedLockProvider locks, string name) =>
        await locks.CreateLock(name).AcquireAsync();

    protected static Task UntilNotedAsync(ICoordinationClient client, string name, int count) => RecipeFixture.UntilAsync(
        async () =>
        {
            IReadOnlyList<string> children = await RecipeFixture.ChildrenAsync(client, $"/locks/{name}");
            Znode?[] znodes = await Task.WhenAll(children.Select(child => client.TryGetAsync($"/locks/{name}/{child}").AsTask()));
            return znodes.Count(static znode => HeldLock.ListIn(znode?.ReadText() ?? "") is not null) >= count;
        },
        $"{count} contenders of {name} name their locks");

    protected IDistributedLockProvider LocksOf(ICoordinationClient client, LockOptions? options = null) =>
        new DistributedLockProvider(new(client, Logger, RecipeMetrics.Shared, Clock), options ?? new());

    protected string[] Messages(int id) =>
        [.. Logger.Collector.GetSnapshot().Where(record => record.Id == id).Select(static record => record.Message)];

    protected Task UntilLoggedAsync(int id, int count = 1) =>
        RecipeFixture.UntilAsync(() => Messages(id).Length >= count, $"event {id} is logged {count} times");

    protected Task UntilQueuedAsync(string name, int count) => RecipeFixture.UntilChildrenAsync(Log.Other, $"/locks/{name}", count);

    /// <summary>Waits until this many contenders of a lock name the locks that their callers hold.</summary>
    protected Task UntilNotedAsync(string name, int count = 1) => UntilNotedAsync(Log.Other, name, count);

    /// <summary>Waits until a call has queued, lets its timeout end, and returns the exception's message.</summary>
    protected async Task<string> TimeOutAsync(Task call, string name, int contenders = 2)
    {
        await UntilQueuedAsync(name, contenders);
        Clock.Advance(Short);
        return await TimeoutOfAsync(call);
    }

    /// <summary>Starts callers of which each holds a lock and waits for that of the next. Only the first has the timeout.</summary>
    protected async Task<Task[]> StartRingAsync(TimeSpan? timeout, params (IDistributedLockProvider Locks, string Name)[] callers)
    {
        var proceed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task[] calls = [.. callers.Select((caller, i) =>
            NestAsync(caller.Locks, caller.Name, callers[(i + 1) % callers.Length].Name, i == 0 ? timeout : null, proceed.Task))];
        await Task.WhenAll(callers.Select(caller => UntilQueuedAsync(caller.Name, 1)));
        proceed.SetResult();
        await Task.WhenAll(callers.Select(caller => UntilNotedAsync(caller.Name)));
        return calls;
    }

    protected Task<Znode> QueueAsync(string name, string data) => Log.Other.CreateAsync(
        $"/locks/{name}/_c_{Guid.NewGuid()}-lock-", Encoding.UTF8.GetBytes(data), new() { Kind = CreateKind.EphemeralSequential, CreateParents = true })
        .AsTask();
}
