using Coordination.Server.Diagnostics;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Diagnostics;

public sealed class LogThrottleTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly List<(string Kind, long LeftOut)> _summaries = [];
    private readonly LogThrottle _throttle;

    public LogThrottleTests() => _throttle = new LogThrottle(_time, (kind, leftOut) => _summaries.Add((kind, leftOut)));

    [Fact]
    public void Ten_thousand_repeated_messages_produce_one_log_line_and_one_summary()
    {
        int output = Enumerable.Range(0, 10_000).Count(_ => _throttle.ShouldLog("silent"));
        Assert.Equal(1, output);
        Assert.Empty(_summaries);

        _time.Advance(LogThrottle.Interval);
        Assert.Equal([("silent", 9_999L)], _summaries);
    }

    [Fact]
    public void Message_that_occurs_once_produces_no_summary_and_is_logged_again_in_the_next_interval()
    {
        Assert.True(_throttle.ShouldLog("silent"));
        _time.Advance(LogThrottle.Interval);
        Assert.Empty(_summaries);
        Assert.True(_throttle.ShouldLog("silent"));
    }

    [Fact]
    public void Log_throttle_counts_and_limits_each_kind_of_message_separately()
    {
        Assert.True(_throttle.ShouldLog("silent"));
        Assert.True(_throttle.ShouldLog("expired", perInterval: 2));
        Assert.True(_throttle.ShouldLog("expired", perInterval: 2));
        Assert.False(_throttle.ShouldLog("expired", perInterval: 2));

        _throttle.Flush();
        Assert.Equal([("expired", 1L)], _summaries);
    }

    /// <summary>An unhandled exception on the timer thread would end the process.</summary>
    [Fact]
    public void Exception_from_the_logger_during_a_summary_is_swallowed()
    {
        int tried = 0;
        LogThrottle throttle = new(_time, (_, _) =>
        {
            tried++;
            throw new InvalidOperationException("the test is over");
        });
        throttle.ShouldLog("silent");
        throttle.ShouldLog("silent");
        _time.Advance(LogThrottle.Interval);
        throttle.ShouldLog("silent");
        throttle.ShouldLog("silent");
        throttle.Flush();
        Assert.Equal(2, tried);
    }
}
