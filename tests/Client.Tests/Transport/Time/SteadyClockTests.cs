namespace Coordination.Client.Tests;

/// <summary>Tests the fallback clock for systems whose monotonic clock stops during system sleep.</summary>
public sealed class SteadyClockTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private TimeSpan _monotonic = TimeSpan.FromSeconds(5);
    private TimeSpan _wall = TimeSpan.FromDays(1);

    [Fact]
    public void The_clock_never_runs_backwards_when_the_wall_clock_is_set()
    {
        SteadyClock clock = New();
        TimeSpan start = clock.Now;

        Pass(TimeSpan.FromSeconds(1), leap: Hour);
        TimeSpan ahead = clock.Now;
        Pass(TimeSpan.FromSeconds(1), leap: -Hour);

        Assert.Equal(start + TimeSpan.FromSeconds(1) + Hour, ahead);
        Assert.Equal(ahead + TimeSpan.FromSeconds(1), clock.Now);
    }

    [Fact]
    public void The_clock_counts_system_sleep_even_after_the_wall_clock_was_set_back()
    {
        SteadyClock clock = New();
        TimeSpan start = clock.Now;

        Pass(TimeSpan.FromSeconds(1), leap: -Hour);
        Assert.Equal(start + TimeSpan.FromSeconds(1), clock.Now);
        Pass(TimeSpan.Zero, leap: TimeSpan.FromSeconds(30));

        Assert.Equal(start + TimeSpan.FromSeconds(31), clock.Now);
    }

    [Fact]
    public void Gradual_wall_clock_corrections_do_not_accumulate()
    {
        SteadyClock clock = New();
        TimeSpan start = clock.Now;

        for (int i = 0; i < 1000; i++)
        {
            Pass(TimeSpan.FromSeconds(1), leap: TimeSpan.FromMilliseconds(10));
            _ = clock.Now;
        }

        Assert.Equal(start + TimeSpan.FromSeconds(1000), clock.Now);
    }

    private SteadyClock New() => new(() => _monotonic, () => _wall);

    private void Pass(TimeSpan time, TimeSpan leap)
    {
        _monotonic += time;
        _wall += time + leap;
    }
}
