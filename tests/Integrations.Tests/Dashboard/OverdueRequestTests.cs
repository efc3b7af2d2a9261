using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard.Tests;

public sealed class OverdueRequestTests
{
    private const string Lock = "/locks/shows/7";
    private const string Request = "_c_request=POST%20%2Fshows;timeout=5000";
    private const string Caller = "_c_b-lock-0000000009";

    private static readonly DateTimeOffset Queued = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly OverdueRequests _requests = new();

    [Theory]
    [InlineData(Request, 64, false)]
    [InlineData(Request, 65, true)]
    [InlineData(Request + ";limit=1000", 64, false)]
    [InlineData(Request + ";limit=600000", 604, false)]
    [InlineData(Request + ";limit=600000", 605, true)]
    [InlineData("_c_stream=GET%20%2Fevents", 3600, false)]
    [InlineData("_c_job=report", 3600, false)]
    [InlineData("_c_handler=GET%20%2Fexport", 3600, false)]
    [InlineData("", 3600, false)]
    public void Only_a_request_is_overdue_after_a_minute_or_its_longer_limit(string work, int seconds, bool isOverdue)
    {
        Assert.False(IsOverdue(work, seconds - 1));
        _requests.Changed([$"{Lock}/{Caller}"], Queued.AddSeconds(seconds));

        Assert.Equal(isOverdue, IsOverdue(work, seconds));
    }

    [Theory]
    [InlineData("_c_a-lock-0000000005")]
    [InlineData("_c_b-lock-0000000004")]
    [InlineData("_c_b-lease-0000000009")]
    [InlineData("seats")]
    [InlineData("seats/" + Caller)]
    public void A_long_request_that_blocks_nobody_is_not_overdue(string changed)
    {
        Assert.False(IsOverdue(Request, 600));
        _requests.Changed([$"{Lock}/{changed}"], Queued.AddSeconds(601));

        Assert.False(IsOverdue(Request, 602));
    }

    [Fact]
    public void A_request_that_blocks_a_reader_is_overdue()
    {
        Assert.False(IsOverdue(Request, 600));
        _requests.Changed([$"{Lock}/_c_b-__READ__0000000009"], Queued.AddSeconds(601));

        Assert.True(IsOverdue(Request, 602));
    }

    [Fact]
    public void The_warning_ends_a_minute_after_the_last_caller()
    {
        Assert.True(IsOverdue(Request, 600, hasWaiter: true));
        Assert.True(IsOverdue(Request, 659));
        Assert.False(IsOverdue(Request, 660));
    }

    [Theory]
    [InlineData("_c_request=POST%20%2Fshows")]
    [InlineData("_c_request=POST%20%2Fshows;timeout=900000")]
    public void A_request_that_may_have_waited_for_long_counts_from_when_it_was_seen_holding(string work)
    {
        Assert.False(IsOverdue(work, 600, hasWaiter: true));
        Assert.False(IsOverdue(work, 659, hasWaiter: true));
        Assert.True(IsOverdue(work, 660, hasWaiter: true));
        Assert.False(IsOverdue(work, 661, hasWaiter: true, token: 11));
    }

    private bool IsOverdue(string work, int seconds, bool hasWaiter = false, long token = 10)
    {
        ZnodeStat stat = default(ZnodeStat) with { Czxid = token, Ctime = Queued.ToUnixTimeMilliseconds(), EphemeralOwner = 1 };
        List<Znode> znodes = [new($"{Lock}/_c_a-lock-0000000005", Encoding.UTF8.GetBytes($"web-1/412 application=Shop {work}".Trim()), stat)];
        if (hasWaiter)
            znodes.Add(new($"{Lock}/{Caller}", ReadOnlyMemory<byte>.Empty, stat with { Czxid = 20 }));
        return _requests.Check(ZnodePath.Root, RecipeInspector.Recognize(znodes).Locks, Queued.AddSeconds(seconds)).Count == 1;
    }
}
