using Coordination.Testing;
using static Coordination.Server.Tests.Hosting.Isolation.IsolationRun;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>
/// Tests that the repair steps suggested in the server's log messages leave the ensemble with the history that the operator chose.
/// </summary>
public sealed class RepairProcedureTests
{
    [Fact]
    public async Task After_the_operator_accepts_a_members_data_loss_that_member_does_not_become_leader_by_starting_first()
    {
        await using IsolationRun run = new();
        (MemberProcess emptied, MemberProcess rejected, MemberProcess lagging) = await run.ServeAllAsync();
        await run.WriteAsync(emptied, "early", 20);
        await run.HaveAllWritesAsync(lagging);
        await lagging.KillAsync();
        await (await run.ServeAsync(emptied, rejected)).KillAsync();
        await run.WriteAsync(await run.ServeAsync(emptied, rejected), "late", 300);
        await run.HaveAllWritesAsync(rejected);
        await StopAsync(rejected);
        await emptied.KillAsync();
        new MemberFiles(emptied).Erase();
        new MemberFiles(emptied).Initialize();
        await run.WriteAsync(await run.ServeAsync(emptied, lagging), "new", 3);
        run.Forget("late");
        MemberFiles files = new(rejected);
        Dictionary<string, byte[]> history = files.History();
        rejected.Start();
        await run.ErrorAsync(CommittedDataMissing, rejected);
        await StopAsync(rejected);
        await Task.WhenAll(emptied.KillAsync(), lagging.KillAsync());

        // The operator's acceptance of the data loss must survive a restart and be safe to repeat.
        for (int start = 0; start < 2; start++)
        {
            await rejected.KillAsync();
            files.AcceptDataLoss();
            rejected.Start();
            await run.ErrorAsync(LossAccepted, rejected);
        }

        await rejected.KillAsync();
        rejected.Start();
        lagging.Start();
        await run.AssertNotServingAsync(rejected, lagging);
        await run.ServeAsync(run.All);

        await run.HaveAllWritesAsync(run.All);
        MemberFiles.AssertQuarantined(history);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_empty_member_copies_its_data_from_an_intact_member_and_not_from_one_whose_tree_has_diverged(bool inSnapshot)
    {
        await using IsolationRun run = new();
        (MemberProcess wrong, MemberProcess right, MemberProcess empty) = (run[3], run[2], run[1]);
        await run.WriteAsync(await run.ServeAsync(run.All), "a", 200);

        // Read from every member to ensure that all have the whole log. With equal logs, the highest ID wins the election.
        await run.HaveAllWritesAsync(run.All);
        await run.WaitAsync(async () => await ZxidAsync(wrong) == await ZxidAsync(right), "the members do not have the same log");
        await Task.WhenAll(run.All.Select(static member => member.KillAsync()));
        new MemberFiles(wrong).ChangeValue("/a100", inSnapshot);
        new MemberFiles(empty).Erase();
        new MemberFiles(empty).Initialize();
        Dictionary<string, byte[]> history = new MemberFiles(wrong).History();

        wrong.Start();
        right.Start();
        Assert.Contains("digest", await run.ErrorAsync(Damaged, wrong), StringComparison.Ordinal);
        await run.AssertNotServingAsync(wrong, right);

        Assert.Same(right, await run.ServeAsync(run.All));
        await run.HaveAllWritesAsync(run.All);
        MemberFiles.AssertQuarantined(history);
        Assert.False(HasLogged(right, Damaged), right.ToString());
    }

    [Fact]
    public async Task An_intact_member_keeps_its_data_when_a_leader_copies_its_own_diverged_tree_to_an_empty_member()
    {
        await using IsolationRun run = new();
        (MemberProcess empty, MemberProcess wrong, MemberProcess right) = await run.ServeAllAsync();
        await run.WriteAsync(right, "a", 200);
        await StopAsync(right);
        await run.WriteAsync(wrong, "b", 5);
        await StopAsync(wrong);
        await empty.KillAsync();
        new MemberFiles(empty).Erase();
        new MemberFiles(wrong).ChangeValue("/a100", inSnapshot: false);
        new MemberFiles(wrong).AcceptDataLoss();

        Assert.Same(wrong, await run.ServeAsync(wrong, right));
        await run.ErrorAsync(NoDigestQuorum, wrong);
        await run.WriteAsync(await run.ServeAsync(run.All), "c", 5);
        foreach (MemberProcess member in (MemberProcess[])[empty, right])
        {
            await StopAsync(member);
            await run.WriteAsync(await run.ServeAsync(run.All), $"after{member.Id}-", 5);
            await run.HaveAllWritesAsync(right);
        }

        // The operator keeps the intact member's history, although its log now contains digests of the diverged tree.
        await StopAsync(right);
        await Task.WhenAll(wrong.KillAsync(), empty.KillAsync());
        Assert.False(Directory.Exists(new MemberFiles(right).Quarantine), right.ToString());
        new MemberFiles(wrong).Erase();
        new MemberFiles(empty).Erase();
        new MemberFiles(wrong).Initialize();
        await run.ServeAsync(right, wrong);
        await run.ServeAsync(run.All);
        await run.HaveAllWritesAsync(run.All);
    }

    [Fact]
    public async Task Wiped_members_wait_for_a_damaged_member_that_has_the_only_copy_of_the_data()
    {
        await using IsolationRun run = new();
        (MemberProcess first, MemberProcess keeper, MemberProcess second) = await run.ServeAllAsync();
        await run.WriteAsync(keeper, "a", 20);
        await run.WriteAsync(keeper, "b", 20);
        await StopAsync(keeper);
        await Task.WhenAll(first.KillAsync(), second.KillAsync());
        new MemberFiles(first).Erase();
        new MemberFiles(second).Erase();
        new MemberFiles(keeper).FlipBitInLog("/b0");
        run.Forget("b");
        keeper.Start();
        await run.ErrorAsync(Damaged, keeper);

        first.Start();
        await run.WarningAsync(HistoryElsewhere, first);
        second.Start();
        await run.WarningAsync(HistoryElsewhere, second);
        await keeper.KillAsync();
        await run.AssertNotServingAsync(first, second);
        new MemberFiles(keeper).AcceptDataLoss();

        Assert.Same(keeper, await run.ServeAsync(run.All));
        await run.HaveAllWritesAsync(run.All);
    }

    [Fact]
    public async Task If_two_wiped_members_elect_a_leader_the_third_keeps_its_data_but_serves_no_clients()
    {
        Dictionary<string, string> settings = new(StringComparer.Ordinal) { ["readonlymode.enabled"] = "true" };
        await using IsolationRun run = new(new() { Configuration = settings });
        (MemberProcess first, MemberProcess keeper, MemberProcess second) = await run.ServeAllAsync();
        await run.WriteAsync(keeper, "a", 20);
        await StopAsync(keeper);
        await EraseOthersAsync();
        await run.ServeAsync(first, second);
        await run.IdentityAsync(first, second);

        keeper.Start();
        Assert.Contains("only copy", await run.ErrorAsync(OtherEnsemble, keeper), StringComparison.Ordinal);

        // Keep checking for three seconds, because a member that wrongly entered read-only mode would start serving after two.
        for (int i = 0; i < 3; i++)
            await run.AssertNotServingAsync(keeper);

        // Emptying the others does not choose this member's data. Only the operator's file does.
        await EraseOthersAsync();
        first.Start();
        await run.WarningAsync(HistoryElsewhere, first);
        await run.AssertNotServingAsync(keeper, first);
        await StopAsync(keeper);
        new MemberFiles(keeper).AcceptDataLoss();
        await run.ServeAsync(run.All);
        await run.HaveAllWritesAsync(run.All);

        async Task EraseOthersAsync()
        {
            await Task.WhenAll(first.KillAsync(), second.KillAsync());
            new MemberFiles(first).Erase();
            new MemberFiles(second).Erase();
        }
    }

    private static async Task<string> ZxidAsync(MemberProcess member) =>
        (await member.SendCommandAsync("srvr", Cancellation)).Split('\n').Single(static line => line.StartsWith("Zxid", StringComparison.Ordinal));
}
