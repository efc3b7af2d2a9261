using Coordination.Server.Diagnostics;
using Coordination.Server.Threading;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Server.Tests.Diagnostics;

public sealed class LogTextTests
{
    [Theory]
    [InlineData("/a\u202Eb", @"/a\u202eb")]
    [InlineData("/a\u001b[2J\u2066", @"/a\u001b[2J\u2066")]
    [InlineData("one\r\ntwo", "one two")]
    [InlineData(@"C:\Größe\日本", @"C:\Größe\日本")]
    public void No_message_can_control_a_terminal_or_reorder_its_line(string text, string expected)
    {
        FakeLogger application = new();
        MonotonicClock clock = new(TimeProvider.System);
        RecentProblems problems = new(application, clock);

        new ServerLog(problems, clock).Configuration(text);

        Assert.Equal(expected, application.LatestRecord.Message);
        Assert.Equal(expected, Assert.Single(problems.Read()).Text);
    }
}
