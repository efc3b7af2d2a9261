using System.Reactive.Disposables;
using Coordination.Testing;

namespace Coordination.Recipes.Tests;

/// <summary>A subscriber that blocks delays only its own notifications.</summary>
public sealed class SlowSubscriberTests : IDisposable
{
    private readonly ManualResetEventSlim _release = new();

    public void Dispose() => _release.Dispose();

    [Fact]
    public async Task A_latch_starts_new_terms_while_a_subscriber_is_blocked()
    {
        await using var fixture = new FakeFixture();
        await using ILeaderLatch latch = fixture.NewClient().CreateLeaderLatch("/leaders/slow");
        var seen = new List<LeadershipState>();
        var completed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable hanging = latch.Changes.Subscribe(
            new SecondHangs<LeadershipChange>(_release, change => seen.Add(change.State), completed.SetResult));
        using IDisposable atLast = Disposable.Create(_release.Set);

        for (int i = 0; i < 2; i++)
        {
            // Runs on the thread pool, so that a blocked call times out instead of hanging the test.
            LeaderTerm term = await Task.Run(async () => await latch.WaitForLeadershipAsync()).WaitAsync(Hang.Limit);
            await term.DisposeAsync();
        }

        _release.Set();
        await latch.DisposeAsync();
        await completed.Task.WaitAsync(Hang.Limit);
        LeadershipState[] whole = [LeadershipState.Waiting, LeadershipState.Leading, LeadershipState.Resigned];
        Assert.Equal([LeadershipState.Idle, .. whole, .. whole], seen);
    }

    [Fact]
    public async Task A_blocked_status_observer_does_not_stop_persistent_node_and_service_znodes_being_recreated_after_expiry()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await using IPersistentNode node = client.KeepNode("/kept/slow");
        await using IServiceRegistration service = client.RegisterService(new() { Name = "orders", Id = "1", Port = 1 });

        // Waits for a stable status first. A status published during Subscribe would be delivered on this thread and block it.
        await node.WaitUntilPresentAsync().AsTask().WaitAsync(Hang.Limit);
        await service.Status.WaitForAsync(static status => status.State == RegistrationState.Registered, CancellationToken.None).WaitAsync(Hang.Limit);
        await UntilOwnedAsync();
        using IDisposable one = node.Status.Subscribe(new SecondHangs<PersistentNodeStatus>(_release));
        using IDisposable other = service.Status.Subscribe(new SecondHangs<RegistrationStatus>(_release));
        using IDisposable atLast = Disposable.Create(_release.Set);

        await Task.Run(client.ExpireSession).WaitAsync(Hang.Limit);

        await UntilOwnedAsync();

        Task UntilOwnedAsync() => RecipeFixture.UntilAsync(
            () => Task.FromResult(Array.TrueForAll(["/kept/slow", "/services/orders/1"], path => fixture.Tree.Find(path)?.Stat.EphemeralOwner == client.Session.Id)),
            "both znodes belong to the session");
    }

    /// <summary>Accepts the initial state, and blocks at the first change.</summary>
    private sealed class SecondHangs<T>(ManualResetEventSlim release, Action<T>? take = null, Action? completed = null) : IObserver<T>
    {
        private bool _began;

        public void OnNext(T value)
        {
            if (_began)
                release.Wait();
            _began = true;
            take?.Invoke(value);
        }

        public void OnError(Exception error)
        {
        }

        public void OnCompleted() => completed?.Invoke();
    }
}
