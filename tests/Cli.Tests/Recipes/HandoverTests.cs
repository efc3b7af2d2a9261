using System.Text;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Recipes;

public sealed class HandoverTests : IAsyncLifetime
{
    private const string Election = "/leaders/a";

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Fact]
    public async Task A_leader_that_ignores_the_request_fails_the_handover_and_keeps_its_ID()
    {
        Znode leader = await QueueAsync("java", isCurator: true);
        await QueueAsync("web-2");

        (await _tool.RunAsync("handover", Election, "--timeout", "0")).Expect(ExitCodes.Timeout, "java still leads");

        Assert.Equal("java", (await _tool.SucceedAsync("get", leader.Path.Value)).Output);
    }

    [Fact]
    public async Task No_znode_that_Curator_may_watch_is_written_without_force()
    {
        Znode leader = await QueueAsync("web-1");
        Znode next = await QueueAsync("web-2");
        await QueueAsync("java", isCurator: true);

        (await _tool.RunAsync("handover", Election, "--timeout", "0")).Expect(ExitCodes.Conflict, "The candidate java");
        Assert.Equal(0, (await _tool.Client.ExistsAsync(leader.Path))!.Value.Version);

        Task<CommandResult> forced = _tool.RunAsync("handover", Election, "--force");
        await LeaveWhenAskedAsync(leader);
        (await forced).Expect(ExitCodes.Success, "web-2 was not asked to confirm");
        Assert.Equal(0, (await _tool.Client.ExistsAsync(next.Path))!.Value.Version);
    }

    [Theory]
    [InlineData("/locks/leaders/a")]
    [InlineData("/billing/export")]
    public async Task A_lock_with_a_custom_identity_is_left_alone(string path)
    {
        await QueueAsync("web-1", prefix: $"{path}/lock-");
        await QueueAsync("web-2", prefix: $"{path}/lock-");

        (await _tool.RunAsync("handover", path, "--timeout", "0")).Expect(ExitCodes.NotFound, "No election");
    }

    [Fact]
    public async Task A_crashed_candidate_is_not_the_new_leader()
    {
        Znode leader = await QueueAsync("web-1");
        await QueueAsync("crashed");

        Task<CommandResult> handover = _tool.RunAsync("handover", Election, "--timeout", "3s");
        await LeaveWhenAskedAsync(leader);

        Assert.Equal(ExitCodes.Timeout, (await handover).ExitCode);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_first_candidate_that_answers_is_the_new_leader_unless_its_work_fails(bool isFailing)
    {
        Znode leader = await QueueAsync("web-1");
        Znode crashed = await QueueAsync("crashed");
        await using ILeaderLatch latch = _tool.Client.CreateLeaderLatch(Election, new() { ParticipantId = "web-3" });
        Task<LeaderTerm> waiting = latch.WaitForLeadershipAsync().AsTask();
        if (isFailing)
        {
            byte[] report = """
                {"path":"/leaders/a","instance":"web-3","count":1,"failures":[{"name":"","exception":"IOException","since":"2030-01-01T02:00:00Z"}]}
                """u8.ToArray();
            await _tool.Client.CreateAsync("/:config-status/failing-work/a", report, new() { Kind = CreateKind.Ephemeral, CreateParents = true });
        }

        Task<CommandResult> handover = _tool.RunAsync("handover", Election);
        await LeaveWhenAskedAsync(leader);
        await LeaveWhenAskedAsync(crashed);
        await using LeaderTerm term = await waiting;
        CancellationToken endRequested = term.EndRequestedToken;
        CommandResult result = await handover;

        Assert.Equal(isFailing ? ExitCodes.CheckFailed : ExitCodes.Success, result.ExitCode);
        Assert.Contains(isFailing ? "failing on web-3" : "The new leader is web-3", result.Output + result.Error, StringComparison.Ordinal);
        Assert.Equal((2, false), ((await _tool.Client.ExistsAsync(term.HolderPath!.Value))!.Value.Version, endRequested.IsCancellationRequested));
    }

    private async Task<Znode> QueueAsync(string id, bool isCurator = false, string prefix = $"{Election}/latch-") => await _tool.Client.CreateAsync(
        isCurator ? $"{Election}/_c_{Guid.NewGuid()}-latch-" : prefix,
        Encoding.UTF8.GetBytes(id),
        new() { Kind = CreateKind.EphemeralSequential, SurviveLostReply = !isCurator, CreateParents = true });

    private async Task LeaveWhenAskedAsync(Znode participant)
    {
        await Eventually.HoldsAsync(async () => await _tool.Client.ExistsAsync(participant.Path) is { Version: > 0 }, static () => "No request arrived.");
        await _tool.Client.DeleteAsync(participant.Path);
    }
}
