using Coordination.Client;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Dashboard.Tests;

public sealed class ScanScheduleTests
{
    private static readonly TimeSpan Minimum = TimeSpan.FromSeconds(2);

    private readonly FakeTimeProvider _clock = new();
    private readonly ScanSchedule _schedule;
    private SessionInfo _connection = Connect();

    public ScanScheduleTests() => _schedule = new(() => _connection, _clock);

    [Theory]
    [InlineData(0, 0, 2)]
    [InlineData(0, 9, 2)]
    [InlineData(9, 0, 2)]
    [InlineData(3, 3, 30)]
    [InlineData(3, 9, 30)]
    public void A_large_tree_lengthens_the_pause_and_one_slow_pass_does_not(int first, int second, int pause)
    {
        Pass(first);
        Pass(second);

        Assert.Equal(pause, SecondsUntilDue());
        Assert.Equal(TimeSpan.FromSeconds(second + pause), _schedule.Age);
    }

    [Fact]
    public void A_reconnect_shortens_one_pause_to_the_minimum()
    {
        Pass(3);
        Pass(3);

        _connection = Connect();

        Assert.Equal(2, SecondsUntilDue());
        Pass(3);
        Assert.Equal(30, SecondsUntilDue());
    }

    private static SessionInfo Connect() => new(id: 1, TimeSpan.FromSeconds(10), server: null, CancellationToken.None);

    private void Pass(int seconds)
    {
        _schedule.BeginPass();
        _clock.Advance(TimeSpan.FromSeconds(seconds));
        _schedule.EndPass();
    }

    private int SecondsUntilDue()
    {
        int seconds = 0;
        for (; !_schedule.IsDue(Minimum); seconds++)
            _clock.Advance(TimeSpan.FromSeconds(1));
        return seconds;
    }
}
