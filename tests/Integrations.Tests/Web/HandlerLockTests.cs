using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Integrations.Tests;

/// <summary>The locks that a handler takes itself.</summary>
public sealed class HandlerLockTests : IAsyncLifetime
{
    private readonly LockedApplication _app = new();

    private HandlerGate Gate => _app.Services.GetRequiredService<HandlerGate>();

    private IDistributedLockProvider Others => _app.Other.CreateLockProvider();

    public async ValueTask InitializeAsync()
    {
        await _app.InitializeAsync();
        Gate.Reset();
    }

    public ValueTask DisposeAsync()
    {
        Gate.Opened.TrySetResult();
        return _app.DisposeAsync();
    }

    [Fact]
    public async Task A_lock_of_the_handler_shows_its_endpoint_without_a_limit()
    {
        Task<string> response = _app.Http.GetStringAsync("/api/orders/7/by-hand?user=ann");
        await Gate.Entered.Task.WaitAsync(Hang.Limit);

        Assert.Equal(new(LockWorkKind.Handler, "GET /api/orders/{id}/by-hand"), (await Others.CreateLock("by-hand").InspectAsync()).Holder!.Work);
        Assert.Equal(LockWorkKind.Request, (await Others.CreateLock("orders/7").InspectAsync()).Holder!.Work!.Kind);
        Gate.Opened.SetResult();
        await response.WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task Work_that_outlasts_its_request_is_not_named_after_a_later_request()
    {
        await _app.Http.GetStringAsync("/api/later");

        // The connection is reused, so the first request has ended once the second is answered.
        await _app.Http.GetStringAsync("/api/own-lock");
        Gate.Opened.SetResult();
        await using IDistributedLockHandle late = await Gate.Entered.Task.WaitAsync(Hang.Limit);

        Assert.Null((await Others.CreateLock("later").InspectAsync()).Holder!.Work);
    }

    [Fact]
    public async Task A_deadlock_through_RequireLock_is_logged_with_its_endpoint()
    {
        await using IDistributedLockHandle held = await Others.CreateLock("by-hand").AcquireAsync();
        _ = _app.Http.GetAsync("/api/orders/7/by-hand");
        await UntilWaitedForAsync("by-hand");
        _ = Others.CreateLock("orders/7").AcquireAsync().AsTask();
        await UntilWaitedForAsync("orders/7");

        await _app.Clock.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => Warning() is not null, "the deadlock is logged");

        Assert.Contains("(GET /api/orders/{id}/by-hand) holds /locks/orders/7 and waits for /locks/by-hand; ", Warning(), StringComparison.Ordinal);

        string? Warning() => _app.Services.GetFakeLogCollector().GetSnapshot().FirstOrDefault(static record => record.Id == 3016)?.Message;
    }

    private Task UntilWaitedForAsync(string name) =>
        Eventually.HoldsAsync(
            async () => (await Others.CreateLock(name).InspectAsync()).Waiters.Any(static waiter => waiter.HeldLocks is not null),
            () => $"{name} has no waiter that names its locks.");
}
