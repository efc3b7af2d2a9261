using System.Net;
using Coordination.Protocol;
using Coordination.Server.Configuration;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Server.Tests.Embedded;

public sealed class ManualTimeEnsembleTests(ITestOutputHelper output) : IDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(200);

    private readonly FakeTimeProvider _time = new();
    private readonly MemberLog _log = new();

    public void Dispose()
    {
        output.WriteLine(_log.ToString());
        _log.Dispose();
    }

    [Theory]
    [InlineData(TransportKind.Polling)]
    [InlineData(TransportKind.Streams)]
    internal async Task Ensemble_elects_fails_over_and_restarts_on_a_frozen_clock(TransportKind transport)
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new() { Configure = (_, options) => options.Transport = transport });
        foreach (bool isKilled in (bool[])[false, true, false, true])
        {
            (EmbeddedMember former, int epoch) = (ensemble.Leader!, ensemble.Leader!.Epoch);
            await (isKilled ? ensemble.KillAsync(former.Id).AsTask() : ensemble.StopAsync(former.Id).AsTask()).WaitAsync(Hang.Limit);

            // The stopped leader may have been the new leader's only follower. The ensemble then refuses clients until the third member
            // joins.
            await WaitAsync(ensemble, all => all.Leader?.Epoch is int next && next > epoch && all.Members.Count(member => member.Epoch == next) == 2);
            using RawClient writer = await ConnectAsync(ensemble.Leader!);
            RawReply created = await writer.CreateAsync($"/after-{epoch}", [1]);
            Assert.Equal(ErrorCode.Ok, created.Header.Error);

            await ensemble.RestartAsync(former.Id);
            await WaitAsync(ensemble, _ => former.State == EmbeddedMemberState.Following);
            using RawClient reader = await ConnectAsync(former);
            Assert.Equal([1], await reader.ReadAsync($"/after-{epoch}"));
        }
    }

    /// <summary>The election must stop waiting for the vote of a member that is reachable but does not respond.</summary>
    [Fact]
    public async Task Election_completes_on_a_frozen_clock_even_if_one_voter_is_paused()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new(), servers: 5);
        (EmbeddedMember former, int epoch) = (ensemble.Leader!, ensemble.Leader!.Epoch);
        await ensemble.PauseAsync(ensemble.Members.First(member => member != former).Id);

        await ensemble.KillAsync(former.Id);

        await WaitAsync(ensemble, all => all.Leader?.Epoch > epoch);
    }

    [Fact]
    public async Task No_timeout_fires_on_a_frozen_clock_even_though_real_time_passes()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new()
        {
            TickTime = TimeSpan.FromMilliseconds(50),
            InitLimit = 100,
            SyncLimit = 1,
            Configure = static (_, options) => options.Ensemble.HeartbeatTimeout = TimeSpan.FromMilliseconds(100),
        });
        (EmbeddedMember leader, int epoch) = (ensemble.Leader!, ensemble.Leader!.Epoch);
        using RawClient client = await ConnectAsync(leader, timeout: 100);

        await ensemble.PauseAsync(leader.Id);
        await Task.Delay(TimeSpan.FromMilliseconds(400), TestContext.Current.CancellationToken);
        await ensemble.ResumeAsync(leader.Id);

        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync("/a", [])).Header.Error);
        Assert.All(ensemble.Members, member => Assert.Equal(epoch, member.Epoch));
    }

    [Theory]
    [InlineData(EmbeddedMemberState.Leading)]
    [InlineData(EmbeddedMemberState.Following)]
    public async Task Advancing_the_clock_past_a_session_timeout_expires_that_session_and_keeps_the_leader(EmbeddedMemberState role)
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new() { MaxSessionTimeout = TimeSpan.FromDays(1) });
        int epoch = ensemble.Leader!.Epoch;
        EmbeddedMember member = ensemble.Members.First(member => member.State == role);
        using RawClient silent = await ConnectAsync(member, timeout: 3_600_000);
        using RawClient other = await ConnectAsync(member, timeout: 7_200_000);
        await silent.CreateAsync("/e", [], CreateMode.Ephemeral);

        _time.Advance(TimeSpan.FromHours(1) + Tick);

        Assert.Null(await silent.ReadFrameAsync());
        Assert.Equal(ErrorCode.Ok, (await other.CreateAsync("/e", [])).Header.Error);
        Assert.All(ensemble.Members, member => Assert.Equal(epoch, member.Epoch));
    }

    [Fact]
    public async Task Paused_leader_is_replaced_when_the_clock_reaches_the_sync_limit_and_rejoins_when_resumed()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new() { SyncLimit = 10 });
        (EmbeddedMember former, int epoch) = (ensemble.Leader!, ensemble.Leader!.Epoch);
        await ensemble.PauseAsync(former.Id);
        _time.Advance(9 * Tick);
        await ensemble.ResumeAsync(former.Id);
        using RawClient client = await ConnectAsync(former);
        Assert.All(ensemble.Members, member => Assert.Equal(epoch, member.Epoch));

        await ensemble.PauseAsync(former.Id);
        _time.Advance(10 * Tick);
        await WaitAsync(ensemble, all => all.Leader?.Epoch > epoch);

        await ensemble.ResumeAsync(former.Id);
        await WaitAsync(ensemble, _ => former.State == EmbeddedMemberState.Following);
    }

    [Fact]
    public async Task Advancing_the_clock_right_after_a_paused_member_resumes_causes_no_election()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new() { SyncLimit = 10 });
        (EmbeddedMember leader, int epoch) = (ensemble.Leader!, ensemble.Leader!.Epoch);
        for (int round = 0; round < 50; round++)
        {
            await ensemble.PauseAsync(leader.Id);
            await ensemble.ResumeAsync(leader.Id);
            Assert.Equal(EmbeddedMemberState.Leading, leader.State);
            _time.Advance(10 * Tick);
        }

        using RawClient client = await ConnectAsync(leader);
        Assert.All(ensemble.Members, member => Assert.Equal(epoch, member.Epoch));
    }

    [Fact]
    public async Task Restarted_member_does_not_reuse_the_id_of_an_expired_session()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new());
        EmbeddedMember member = ensemble.Leader!;
        using RawClient first = await ConnectAsync(member);
        Assert.True(await ensemble.ExpireSessionAsync(first.Session.SessionId));

        await ensemble.StopAsync(member.Id);
        await WaitAsync(ensemble, static all => all.Leader is not null);
        await ensemble.RestartAsync(member.Id);
        await WaitAsync(ensemble, _ => member.State == EmbeddedMemberState.Following);

        using RawClient second = await ConnectAsync(member);
        Assert.NotEqual(first.Session.SessionId, second.Session.SessionId);
    }

    private static Task WaitAsync(EmbeddedEnsemble ensemble, Func<EmbeddedEnsemble, bool> condition) =>
        ensemble.WaitAsync(condition).AsTask().WaitAsync(Hang.Limit);

    private static Task<RawClient> ConnectAsync(EmbeddedMember member, int timeout = 30_000) =>
        RawClient.ConnectAsync(IPEndPoint.Parse(member.ConnectionString), timeout);

    private Task<EmbeddedEnsemble> StartAsync(EmbeddedEnsembleOptions options, int servers = 3)
    {
        (options.TimeProvider, options.LoggerFactory) = (_time, _log);
        return EmbeddedEnsemble.StartAsync(servers, options, TestContext.Current.CancellationToken).AsTask().WaitAsync(Hang.Limit);
    }
}
