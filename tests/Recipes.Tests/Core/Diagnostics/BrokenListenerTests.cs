using System.Diagnostics;
using System.Diagnostics.Metrics;
using Coordination.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

/// <summary>.NET calls metric and activity listeners synchronously, so recipes must tolerate listeners that throw.</summary>
public sealed class BrokenListenerTests : IAsyncDisposable
{
    private readonly FakeFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task A_lock_is_acquired_and_released_when_the_meter_listener_throws()
    {
        await using ServiceProvider services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var factory = services.GetRequiredService<IMeterFactory>();
        int received = 0;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, meters) =>
        {
            if (ReferenceEquals(instrument.Meter.Scope, factory))
                meters.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, _, _, _) => OnMeasurement());
        listener.SetMeasurementEventCallback<long>((_, _, _, _) => OnMeasurement());
        listener.Start();
        FakeClient client = _fixture.NewClient();
        var context = new RecipeContext(client, NullLogger.Instance, new RecipeMetrics(factory), TimeProvider.System);
        IDistributedLock mutex = new DistributedLockProvider(context, new LockOptions()).CreateLock("x");

        IDistributedLockHandle released = await mutex.AcquireAsync();
        await released.DisposeAsync();
        await UntilNothingIsLeftAsync(client);
        await using IDistributedLockHandle lost = await mutex.AcquireAsync();

        // The session is still alive on the server, so the recipe must delete the znode itself.
        client.NoticeLoss();

        await UntilNothingIsLeftAsync(client);
        Assert.NotEqual(0, received);

        void OnMeasurement()
        {
            Interlocked.Increment(ref received);
            throw new InvalidOperationException("This listener is broken.");
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_lock_is_acquired_when_the_activity_listener_throws(bool atBeginning)
    {
        // Other tests use the same activity source, so the listener throws only in this test's async flow.
        var own = new AsyncLocal<bool> { Value = true };
        int received = 0;
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == CoordinationDiagnostics.ActivitySourceName,
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => own.Value ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStarted = _ => OnMeasurement(atBeginning),
            ActivityStopped = _ => OnMeasurement(!atBeginning),
        };
        ActivitySource.AddActivityListener(listener);
        FakeClient client = _fixture.NewClient();

        IDistributedLockHandle handle = await client.CreateLock("/locks/x").AcquireAsync();

        Assert.Equal(1, received);
        await handle.DisposeAsync();
        await UntilNothingIsLeftAsync(client);

        void OnMeasurement(bool isBroken)
        {
            if (!isBroken || !own.Value)
                return;
            received++;
            throw new InvalidOperationException("This listener is broken.");
        }
    }

    private Task UntilNothingIsLeftAsync(FakeClient client) =>
        RecipeFixture.UntilAsync(() => _fixture.Tree.Ephemerals().Count == 0 && client.Holds == 0, "no znode or hold remains");
}
