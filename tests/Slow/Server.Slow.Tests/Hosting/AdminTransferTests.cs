using System.Net;
using Coordination.Protocol;
using Coordination.Server.Tests.Admin.Http;

namespace Coordination.Server.Tests.Hosting;

public sealed class AdminTransferTests
{
    [Fact]
    [Trait("Category", "Gate")]
    public async Task A_follower_transfers_leadership_to_a_member_that_joins_it_late()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync();
        (_, EmbeddedMember receiver, EmbeddedMember target) = await RolesAsync(ensemble);
        await ensemble.StopAsync(target.Id, Cancellation);

        Task<HttpReply> reply = TransferAsync(receiver, target);
        await ensemble.WaitAsync(all => all.Leader == receiver, Cancellation);
        await ensemble.RestartAsync(target.Id, Cancellation);

        AssertLeads(target, await reply);
    }

    [Fact]
    public async Task The_leader_waits_for_a_member_that_is_still_joining()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync();
        (EmbeddedMember leader, EmbeddedMember other, EmbeddedMember target) = await RolesAsync(ensemble);
        await ensemble.StopAsync(target.Id, Cancellation);
        await ensemble.PartitionAsync([leader.Id, other.Id], [target.Id]);
        await ensemble.RestartAsync(target.Id, Cancellation);

        Task<HttpReply> reply = TransferAsync(leader, target);
        await target.Host!.AwaitReplyAsync("/commands/zabstate", HttpStatusCode.OK, "election");
        await ensemble.HealAsync();

        AssertLeads(target, await reply);
    }

    [Fact]
    public async Task A_transfer_to_a_stopped_member_fails_and_the_leader_continues()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync();
        (EmbeddedMember leader, _, EmbeddedMember target) = await RolesAsync(ensemble);
        await ensemble.StopAsync(target.Id, Cancellation);

        HttpReply reply = await TransferAsync(leader, target);

        Assert.Equal(HttpStatusCode.Conflict, reply.Status);
        Assert.Contains("cannot take over", reply.Error, StringComparison.Ordinal);
        Assert.Same(leader, ensemble.Leader);
    }

    [Fact]
    public async Task A_transfer_fails_on_a_read_only_member()
    {
        await using EmbeddedEnsemble ensemble = await StartAsync(readOnlyMode: true);
        (EmbeddedMember leader, EmbeddedMember other, EmbeddedMember survivor) = await RolesAsync(ensemble);
        await ensemble.KillAsync(other.Id);
        await ensemble.KillAsync(leader.Id);
        await survivor.Host!.AwaitReplyAsync("/commands/mntr", HttpStatusCode.OK, "read-only");

        HttpReply reply = await TransferAsync(survivor, null);

        Assert.Equal(HttpStatusCode.Conflict, reply.Status);
        Assert.Contains("election is in progress", reply.Error, StringComparison.Ordinal);
    }

    private static void AssertLeads(EmbeddedMember target, HttpReply reply)
    {
        Assert.Null(reply.Error);
        Assert.Equal(target.Id, reply.Json.GetProperty("leader_id").GetInt64());
    }

    private static Task<HttpReply> TransferAsync(EmbeddedMember receiver, EmbeddedMember? target) =>
        receiver.Host!.PostAsync("/commands/transfer_leadership" + (target is null ? "" : $"?to={target.Id}"), "digest super:pw", []);

    private static async Task<(EmbeddedMember Leader, EmbeddedMember First, EmbeddedMember Second)> RolesAsync(EmbeddedEnsemble ensemble)
    {
        EmbeddedMember leader = await ensemble.WaitForLeaderAsync(Cancellation);
        EmbeddedMember[] followers = [.. ensemble.Members.Where(member => member != leader)];
        return (leader, followers[0], followers[1]);
    }

    private static ValueTask<EmbeddedEnsemble> StartAsync(bool readOnlyMode = false) => EmbeddedEnsemble.StartAsync(
        3,
        new()
        {
            SyncLimit = 150,
            InitLimit = 150,
            Configure = (_, options) =>
            {
                (options.Admin.Port, options.Ensemble.HeartbeatTimeout) = (0, TimeSpan.Zero);
                options.Security.SuperDigest = DigestIdentity.Create("super", "pw");
                options.Ensemble.ReadOnlyMode = readOnlyMode;
            },
        },
        Cancellation);
}
