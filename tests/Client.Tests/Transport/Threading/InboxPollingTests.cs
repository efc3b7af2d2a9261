using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

public sealed class InboxPollingTests
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(1);

    private readonly InboxPolling _polling = new() { IsSupported = true };

    [Theory]
    [InlineData(1, false)]
    [InlineData(InboxPolling.MinInFlight - 1, false)]
    [InlineData(InboxPolling.MinInFlight, true)]
    public void The_thread_polls_only_with_many_requests_in_flight(int inFlight, bool polls)
    {
        _polling.LimitSleep(Long, inFlight: 1000, hadRequests: true);

        TimeSpan sleep = _polling.LimitSleep(Long, inFlight, hadRequests: true);

        Assert.Equal((polls, polls ? Interval : Long), (_polling.IsActive, sleep));
    }

    [Fact]
    public void Polling_never_extends_a_sleep() =>
        Assert.Equal(TimeSpan.Zero, _polling.LimitSleep(TimeSpan.Zero, InboxPolling.MinInFlight, hadRequests: true));

    [Fact]
    public void Polling_ends_when_callers_stop_sending_and_resumes_with_the_next_request()
    {
        TimeSpan[] sleeps = [.. Enumerable.Range(0, 100).Select(i => _polling.LimitSleep(Long, InboxPolling.MinInFlight, hadRequests: i == 0))];

        Assert.Equal(InboxPolling.MaxIdleIterations, sleeps.Count(static sleep => sleep == Interval));
        Assert.False(_polling.IsActive);
        Assert.Equal(Interval, _polling.LimitSleep(Long, InboxPolling.MinInFlight, hadRequests: true));
    }

    [Fact]
    public async Task Requests_are_sent_in_order_while_many_earlier_ones_have_no_response()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        List<Task<ZnodeStat?>> reads = [client.ExistsAsync("/0", Cancellation).AsTask()];
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ReplyAsync(await peer.ExpectAsync(OpCode.Exists), ErrorCode.NoNode);
        await reads[0];

        List<int> xids = [];
        for (int i = 1; i <= 2 * InboxPolling.MinInFlight; i++)
        {
            reads.Add(client.ExistsAsync($"/{i}", Cancellation).AsTask());
            (RequestHeader header, byte[] body) = await peer.ReadRequestAsync();
            Assert.Equal($"/{i}", ScriptedServer.Peer.Parse<ExistsRequest>(body).Path);
            xids.Add(header.Xid);
        }

        foreach (int xid in xids)
            await peer.ReplyAsync(xid, ErrorCode.NoNode);
        Assert.All(await Task.WhenAll(reads), Assert.Null);
    }
}
