using System.Net;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting;

/// <summary>Members detect their own pauses on the real clock, so these tests run alone.</summary>
[Collection(nameof(Slow.Tests.Exclusive))]
public sealed class EnsemblePauseTests(ITestOutputHelper output) : IDisposable
{
    private readonly MemberLog _log = new();

    public void Dispose()
    {
        output.WriteLine(_log.ToString());
        _log.Dispose();
    }

    /// <summary>
    /// The leader learns of session activity from its followers' ping replies. It sends no pings while paused, so it must not conclude
    /// afterwards that those sessions were idle.
    /// </summary>
    [Fact]
    public async Task Sessions_on_a_follower_survive_a_pause_of_the_leader()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new EmbeddedEnsembleOptions
        {
            TickTime = TimeSpan.FromMilliseconds(100),
            SyncLimit = 100,
            Configure = static (_, options) => options.Ensemble.HeartbeatTimeout = TimeSpan.FromSeconds(10),
        });

        // If a busy machine delays the client, its session expires legitimately, so the trial is repeated.
        int trial = 1;
        while (!await SurvivesPauseAsync(ensemble, trial))
            Assert.True(++trial <= 5, "The client stalled in every trial.");
    }

    /// <summary>
    /// Runs one trial. Returns false if the client itself stalled for half its session timeout, which makes the trial inconclusive.
    /// </summary>
    private static async Task<bool> SurvivesPauseAsync(EmbeddedEnsemble ensemble, int trial)
    {
        const int Timeout = 600;
        EmbeddedMember leader = ensemble.Leader!;
        EmbeddedMember follower = ensemble.Members.First(member => member != leader);
        using RawClient onlooker = await ConnectAsync(follower, 30_000);
        long answeredAt = Environment.TickCount64;
        long silence = 0;
        try
        {
            using RawClient client = await ConnectAsync(follower, Timeout);
            await LeaveBehindAsync(follower, $"/gone-{trial}", Timeout);

            await ensemble.PauseAsync(leader.Id);
            for (int i = 0; i < 15; i++)
                await BeatAsync(client);
            await ensemble.ResumeAsync(leader.Id);

            // The deletion of the abandoned session's ephemeral shows that the leader is expiring sessions again.
            while (await onlooker.ReadAsync($"/gone-{trial}") is not null)
                await BeatAsync(client);
            Assert.Equal(ErrorCode.Ok, (await client.CreateAsync($"/here-{trial}", [])).Header.Error);
            return true;
        }
        catch (Exception e) when (e is not OperationCanceledException && LongestSilence() >= Timeout / 2)
        {
            await ensemble.ResumeAsync(leader.Id);
            return false;
        }

        async Task BeatAsync(RawClient client)
        {
            await client.CallAsync(OpCode.Ping, default(EmptyRecord));
            LongestSilence();
            await Task.Delay(Timeout / 10, TestContext.Current.CancellationToken);
        }

        long LongestSilence()
        {
            long now = Environment.TickCount64;
            silence = Math.Max(silence, now - answeredAt);
            answeredAt = now;
            return silence;
        }
    }

    /// <summary>
    /// All members pause together when their machine is suspended. A member must not conclude from the pause that the others have failed.
    /// </summary>
    [Fact]
    public async Task An_ensemble_keeps_its_leader_after_all_members_pause_together()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(new EmbeddedEnsembleOptions { TickTime = TimeSpan.FromMilliseconds(100), SyncLimit = 40 });
        EmbeddedMember leader = ensemble.Leader!;
        int epoch = leader.Epoch;
        using RawClient onlooker = await ConnectAsync(leader, 30_000);
        await LeaveBehindAsync(leader, "/gone", 2_000);
        await Task.WhenAll(ensemble.Members.Select(member => ensemble.PauseAsync(member.Id).AsTask()));
        await Task.Delay(5000, TestContext.Current.CancellationToken);
        await Task.WhenAll(ensemble.Members.Select(member => ensemble.ResumeAsync(member.Id).AsTask()));

        while (await onlooker.ReadAsync("/gone") is not null)
            await Task.Delay(20, TestContext.Current.CancellationToken);
        Assert.Equal((leader, epoch), (ensemble.Leader, leader.Epoch));
    }

    /// <summary>
    /// Creates an ephemeral znode and abandons its session. The znode's deletion shows that the leader has checked for expired sessions.
    /// </summary>
    private static async Task LeaveBehindAsync(EmbeddedMember member, string path, int timeout)
    {
        using RawClient client = await ConnectAsync(member, timeout);
        Assert.Equal(ErrorCode.Ok, (await client.CreateAsync(path, [], CreateMode.Ephemeral)).Header.Error);
    }

    private static Task<RawClient> ConnectAsync(EmbeddedMember member, int timeout) =>
        RawClient.ConnectAsync(IPEndPoint.Parse(member.ConnectionString), timeout);

    private Task<EmbeddedEnsemble> StartAsync(EmbeddedEnsembleOptions options)
    {
        options.LoggerFactory = _log;
        return EmbeddedEnsemble.StartAsync(3, options, TestContext.Current.CancellationToken).AsTask().WaitAsync(Hang.Limit);
    }
}
