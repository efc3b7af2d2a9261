using Coordination.Server.Network;

namespace Coordination.Server.Tests.Network;

public sealed class SpinPolicyTests
{
    private const long Patience = 100;

    private readonly SpinPolicy _eagerness = new(Patience);

    [Fact]
    public void New_policy_does_not_spin() => Assert.False(_eagerness.ShouldSpin);

    [Theory]
    [InlineData(1, true)]
    [InlineData(2 * Patience, true)]
    [InlineData((2 * Patience) + 1, false)]
    public void Spinning_starts_after_a_sleep_of_at_most_twice_the_spin_time(long slept, bool expected)
    {
        _eagerness.RecordSleep(slept);
        Assert.Equal(expected, _eagerness.ShouldSpin);
    }

    [Fact]
    public void Spinning_continues_while_most_spins_find_work()
    {
        _eagerness.RecordSleep(1);
        for (int round = 0; round < 1_000; round++)
        {
            if (round % 10 == 9)
                _eagerness.RecordMiss();
            else
                _eagerness.RecordHit();
            Assert.True(_eagerness.ShouldSpin || round < 20, $"round {round}");
            if (!_eagerness.ShouldSpin)
                _eagerness.RecordSleep(1);
        }
    }

    [Fact]
    public void Spinning_stops_after_a_few_misses()
    {
        for (int i = 0; i < 1_000; i++)
            _eagerness.RecordHit();
        int looks = 0;
        for (; _eagerness.ShouldSpin; looks++)
        {
            _eagerness.RecordMiss();
            _eagerness.RecordSleep(1_000_000);
        }

        Assert.InRange(looks, 1, 5);
    }

    [Fact]
    public void Spinning_resumes_after_a_bounded_number_of_short_waits_following_a_long_idle_period()
    {
        for (int i = 0; i < 100_000; i++)
            _eagerness.RecordSleep(1_000_000);
        int waits = 0;
        for (; !_eagerness.ShouldSpin; waits++)
            _eagerness.RecordSleep(1);
        Assert.InRange(waits, 2, 20);
    }
}
