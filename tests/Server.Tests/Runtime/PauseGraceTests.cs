using Coordination.Server.Runtime;

namespace Coordination.Server.Tests.Runtime;

/// <summary>
/// A tick (the timer that expires sessions) that runs late means that the process was paused. The server then reads its sockets for a grace
/// period before it expires any session, because pings may have arrived during the pause.
/// </summary>
public sealed class PauseGraceTests
{
    private readonly PauseGrace _grace = new();

    [Fact]
    public void Tick_runs_at_once_if_it_is_on_time_and_after_a_grace_period_if_a_process_pause_made_it_late()
    {
        Assert.Equal(1_000, _grace.Plan(1_000));
        Assert.False(_grace.MayTick(999, 1_000));
        Assert.True(_grace.MayTick(1_250, 1_000));

        _grace.Plan(2_000);
        Assert.False(_grace.MayTick(5_000, 2_000));
        Assert.Equal(5_500, _grace.Plan(2_000));
        Assert.False(_grace.MayTick(5_499, 2_000));
        Assert.True(_grace.MayTick(5_500, 2_000));
    }

    /// <summary>All sessions were renewed during the first grace period, so no tick ran between the two pauses.</summary>
    [Fact]
    public void Second_process_pause_gets_its_own_grace_period()
    {
        _grace.Plan(1_000);
        Assert.False(_grace.MayTick(5_000, 1_000));
        Assert.Equal(35_000, _grace.Plan(35_000));
        Assert.False(_grace.MayTick(50_000, 35_000));
        Assert.Equal(50_500, _grace.Plan(35_000));
    }

    [Fact]
    public void Process_pause_during_a_grace_period_starts_a_new_grace_period()
    {
        _grace.Plan(1_000);
        Assert.False(_grace.MayTick(5_000, 1_000));
        _grace.Plan(1_000);
        Assert.False(_grace.MayTick(15_000, 1_000));
        _grace.Plan(1_000);
        Assert.True(_grace.MayTick(15_500, 1_000));
    }

    /// <summary>
    /// The tick is late because the event loop was waiting for the disk. The server was busy, not paused, so it needs no grace period.
    /// </summary>
    [Fact]
    public void Tick_that_becomes_due_during_a_loop_iteration_is_not_mistaken_for_a_process_pause()
    {
        _grace.Plan(9_000);
        Assert.True(_grace.MayTick(8_000, 1_000));
    }

    [Fact]
    public void Server_whose_ticks_are_always_late_still_runs_them()
    {
        long now = 1_000;
        int ticks = 0;
        for (int iteration = 0; iteration < 100; iteration++)
        {
            long dueAt = _grace.Plan(now);
            now = dueAt + 2_000;
            ticks += _grace.MayTick(now, dueAt) ? 1 : 0;
        }

        Assert.InRange(ticks, 15, 50);
    }
}
