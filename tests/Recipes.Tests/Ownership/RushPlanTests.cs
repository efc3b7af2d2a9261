namespace Coordination.Recipes.Tests;

public sealed class RushPlanTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly LocalQueues _queues = new();
    private readonly LinkedList<LocalWaiter> _waiters = new();
    private readonly RushPlan _plan;

    public RushPlanTests() => _plan = new(_waiters);

    [Theory]
    [InlineData(15, 4, 3, false)]
    [InlineData(16, 0, 0, true)]
    [InlineData(0, 5, 0, true)]
    [InlineData(0, 0, 4, true)]
    public void Attempts_are_a_crowd_after_many_waiters_a_surplus_or_failures(int waiters, int surplus, long failures, bool isCrowd) =>
        Assert.Equal(isCrowd, RushPlan.IsCrowd(waiters, surplus, failures));

    [Theory]
    [InlineData(15, true, false)]
    [InlineData(16, false, false)]
    [InlineData(16, true, true)]
    public void A_waiter_gets_overtime_only_if_a_caller_arrived_after_many_timeouts(int timeouts, bool hasArrival, bool hasOvertime)
    {
        LocalWaiter first = Join();
        TimeOut(timeouts);
        if (hasArrival)
            Join();

        Assert.Equal(hasOvertime, HasOvertime(first));
    }

    [Theory]
    [InlineData(1000, 1000, 250)]
    [InlineData(1000, 1200, 50)]
    [InlineData(1000, 1250, null)]
    [InlineData(100, 100, 50)]
    public void Overtime_ends_after_half_the_timeout_or_a_quarter_of_a_second(int timeout, int elapsed, int? left)
    {
        LocalWaiter waiter = StartRush()[0];

        TimeSpan? overtime = _plan.RequestOvertime(waiter, TimeSpan.FromMilliseconds(timeout), TimeSpan.FromMilliseconds(elapsed));

        Assert.Equal(left, (int?)overtime?.TotalMilliseconds);
    }

    [Fact]
    public void Five_waiters_at_the_front_get_overtime_and_the_next_group_begins_when_one_is_left()
    {
        LocalWaiter[] waiters = StartRush();
        Assert.False(HasOvertime(waiters[9]));
        Assert.All(waiters[..5], waiter => Assert.True(HasOvertime(waiter)));

        Array.ForEach(waiters[..3], Leave);
        Assert.False(HasOvertime(waiters[5]));

        Leave(waiters[3]);
        Assert.True(HasOvertime(waiters[6]));
    }

    private bool HasOvertime(LocalWaiter waiter) => _plan.RequestOvertime(waiter, Second, Second) is not null;

    private LocalWaiter[] StartRush()
    {
        LocalWaiter[] waiters = [.. Enumerable.Range(0, 10).Select(_ => Join())];
        TimeOut(16);
        Join();
        return waiters;
    }

    private void TimeOut(int count)
    {
        for (int i = 0; i < count; i++)
        {
            LocalWaiter waiter = Join();
            Assert.False(HasOvertime(waiter));
            Leave(waiter);
        }
    }

    private LocalWaiter Join()
    {
        LocalWaiter waiter = _queues.Enter("/locks/a", QueueRules.Mutex().Kinds[0]);
        _waiters.AddLast(waiter);
        _plan.Joined(waiter);
        return waiter;
    }

    private void Leave(LocalWaiter waiter)
    {
        _waiters.Remove(waiter);
        _plan.Left(waiter);
    }
}
