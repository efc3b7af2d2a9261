using Coordination.Server.Network;

namespace Coordination.Server.Tests.Network.Epoll;

public sealed class SpinPolicyTests
{
    private const long SpinTime = 100;

    private readonly SpinPolicy _policy = new(SpinTime);

    [Fact]
    public void New_spin_policy_does_not_spin() => Assert.False(_policy.ShouldSpin);

    [Theory]
    [InlineData(1, true)]
    [InlineData(2 * SpinTime, true)]
    [InlineData((2 * SpinTime) + 1, false)]
    public void Spinning_starts_after_a_sleep_of_at_most_twice_the_spin_time(long slept, bool expected)
    {
        _policy.RecordSleep(slept);
        Assert.Equal(expected, _policy.ShouldSpin);
    }

    [Fact]
    public void Spinning_continues_while_most_spins_find_work()
    {
        _policy.RecordSleep(1);
        for (int round = 0; round < 1_000; round++)
        {
            if (round % 10 == 9)
                _policy.RecordMiss();
            else
                _policy.RecordHit();
            Assert.True(_policy.ShouldSpin || round < 20, $"round {round}");
            if (!_policy.ShouldSpin)
                _policy.RecordSleep(1);
        }
    }

    [Fact]
    public void Spinning_stops_after_a_few_spins_that_find_no_work()
    {
        for (int i = 0; i < 1_000; i++)
            _policy.RecordHit();
        int checks = 0;
        for (; _policy.ShouldSpin; checks++)
        {
            _policy.RecordMiss();
            _policy.RecordSleep(1_000_000);
        }

        Assert.InRange(checks, 1, 5);
    }

    [Fact]
    public void Spinning_resumes_after_a_few_short_waits_even_if_the_thread_was_idle_for_a_long_time()
    {
        for (int i = 0; i < 100_000; i++)
            _policy.RecordSleep(1_000_000);
        int waits = 0;
        for (; !_policy.ShouldSpin; waits++)
            _policy.RecordSleep(1);
        Assert.InRange(waits, 2, 20);
    }
}
