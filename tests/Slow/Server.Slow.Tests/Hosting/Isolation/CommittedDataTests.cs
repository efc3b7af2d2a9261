using Coordination.Testing;
using static Coordination.Server.Tests.Hosting.Isolation.IsolationRun;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>
/// A member that has committed transactions which the leader lacks must keep them, and must not join until an operator accepts their loss.
/// </summary>
public sealed class CommittedDataTests
{
    [Fact]
    public async Task A_former_standalone_server_keeps_its_data_if_the_empty_members_elect_a_leader_first()
    {
        await using IsolationRun run = new();
        await run.ServeStandaloneAsync(run[1]);
        await run.WriteAsync(run[1], "only");
        await StopAsync(run[1]);

        await run.WriteAsync(await run.ServeAsync(run[2], run[3]), "new", 20);

        await StaysOutUntilTheLossIsAcceptedAsync(run, run[1], lost: "only");
    }

    [Fact]
    public async Task A_former_standalone_server_replicates_its_data_if_it_is_part_of_the_first_quorum()
    {
        await using IsolationRun run = new();
        await run.ServeStandaloneAsync(run[1]);
        await run.WriteAsync(run[1], "only");
        await StopAsync(run[1]);

        new MemberFiles(run[2]).Initialize();
        await run.ServeAsync(run[1], run[2]);
        await run.WriteAsync(await run.ServeAsync(run.All), "new", 20);

        await run.HaveAllWritesAsync(run.All);
        await run.IdentityAsync(run.All);
    }

    /// <summary>
    /// With extra elections, the epoch of the member that has the newer writes is equal to or higher than the new leader's.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_member_keeps_its_newer_writes_after_a_wiped_member_and_a_lagging_one_form_a_quorum(int furtherElections)
    {
        await using IsolationRun run = new();
        (MemberProcess emptied, MemberProcess keeper, MemberProcess lagging) = await run.ServeAllAsync();
        await run.WriteAsync(emptied, "early");
        await run.HaveAllWritesAsync(lagging);
        await lagging.KillAsync();
        for (int i = 0; i < furtherElections; i++)
        {
            await (await run.ServeAsync(emptied, keeper)).KillAsync();
            await run.ServeAsync(emptied, keeper);
        }

        await run.WriteAsync(emptied, "late");
        await run.HaveAllWritesAsync(keeper);
        await StopAsync(keeper);
        await emptied.KillAsync();
        new MemberFiles(emptied).Erase();
        new MemberFiles(emptied).Initialize();

        await run.WriteAsync(await run.ServeAsync(emptied, lagging), "new", 20);

        await StaysOutUntilTheLossIsAcceptedAsync(run, keeper, lost: "late");
    }

    private static async Task StaysOutUntilTheLossIsAcceptedAsync(IsolationRun run, MemberProcess keeper, string lost)
    {
        MemberProcess[] others = [.. run.All.Where(member => member != keeper)];
        MemberFiles files = new(keeper);
        Dictionary<string, byte[]> history = files.History();
        string last = files.LastZxid();
        run.Forget(lost);

        keeper.Start();
        Assert.Contains(last, await run.ErrorAsync(CommittedDataMissing, keeper), StringComparison.Ordinal);
        await run.ErrorAsync(MemberHasMoreData, others);
        await keeper.KillAsync();
        keeper.Start();
        await run.ErrorAsync(CommittedDataMissing, keeper);
        await run.AssertNotServingAsync(keeper);
        await run.WriteAsync(await run.ServeAsync(others), "meanwhile", 20);
        await run.HaveAllWritesAsync(others);
        MemberFiles.AssertInPlace(history);

        await keeper.KillAsync();
        files.AcceptDataLoss();
        await run.ServeAsync(run.All);
        await run.HaveAllWritesAsync(run.All);
        await run.IdentityAsync(run.All);
        MemberFiles.AssertQuarantined(history);
        Assert.False(File.Exists(files.AcceptDataLossFile), "The accept-data-loss file was not deleted after use.");
    }
}
