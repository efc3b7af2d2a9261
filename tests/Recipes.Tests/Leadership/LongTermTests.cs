using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Coordination.Recipes.Tests;

/// <summary>Tests leadership terms that exceed the maximum duration of a timer.</summary>
public sealed class LongTermTests
{
    private static readonly TimeSpan TooLong = TimeSpan.FromDays(50);

    [Fact]
    public async Task Leadership_durations_longer_than_a_timer_supports_are_rejected()
    {
        await using var fixture = new FakeFixture();

        Assert.Throws<ArgumentException>(() => fixture.NewClient().CreateLeaderLatch("/leaders/long", new LeaderLatchOptions { MaximumTerm = TooLong }));
        Assert.NotNull(new ElectedServiceOptions { GracePeriod = TooLong }.Violation());
        Assert.NotNull(new ElectedServiceOptions { RestartDelay = TooLong }.Violation());
    }

    [Fact]
    public async Task A_term_that_fails_to_start_does_not_block_other_participants()
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        var context = new RecipeContext(client, NullLogger.Instance, RecipeMetrics.Shared, new ShortClock());
        await using var latch = new LeaderLatch(context, "/leaders/long", new LeaderLatchOptions { MaximumTerm = TimeSpan.FromDays(40) });

        for (int attempt = 0; attempt < 2; attempt++)
            await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await latch.WaitForLeadershipAsync()).WaitAsync(Hang.Limit);

        await using ILeaderLatch other = fixture.NewClient().CreateLeaderLatch("/leaders/long");
        await using LeaderTerm term = await other.WaitForLeadershipAsync().AsTask().WaitAsync(Hang.Limit);
        Assert.Equal(0, client.Holds);
    }

    /// <summary>A faulty clock that rejects timers longer than a month.</summary>
    private sealed class ShortClock : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(dueTime, TimeSpan.FromDays(30));
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
