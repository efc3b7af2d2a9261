using Coordination.Testing;
using static Coordination.Server.Tests.Hosting.Isolation.IsolationRun;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>A member whose tree differs from the quorum's tree repairs itself. No other member exits or discards data.</summary>
public sealed class DivergedMemberTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_diverged_follower_repairs_itself_and_can_become_the_leader(bool inSnapshot)
    {
        await using IsolationRun run = new();
        (MemberProcess leader, MemberProcess diverged, MemberProcess third) = await run.ServeAllAsync();
        await run.WriteAsync(diverged, "a");
        await StopAsync(diverged);
        MemberFiles files = new(diverged);
        files.ChangeValue("/a100", inSnapshot);
        Dictionary<string, byte[]> history = files.History();

        diverged.Start();
        await RepairsOnlyAsync(run, diverged, history);

        // The repaired member wins the next election, because the third member lacks the latest write.
        await third.KillAsync();
        await run.WriteAsync(diverged, "b", 20);
        await StopAsync(diverged);
        await leader.KillAsync();
        Assert.Same(diverged, await run.ServeAsync(diverged, third));
        await run.WriteAsync(await run.ServeAsync(run.All), "c", 20);
        await run.HaveAllWritesAsync(run.All);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_member_whose_tree_has_diverged_waits_for_the_others_to_form_a_quorum_even_if_its_log_is_the_longest(bool inSnapshot)
    {
        await using IsolationRun run = new();
        (MemberProcess absent, MemberProcess diverged, MemberProcess lagging) = await run.ServeAllAsync();
        await run.WriteAsync(lagging, "a");
        await StopAsync(lagging);
        await run.WriteAsync(diverged, "b", 5);
        await StopAsync(diverged);
        await absent.KillAsync();
        (MemberFiles divergedFiles, MemberFiles laggingFiles) = (new(diverged), new(lagging));
        divergedFiles.ChangeValue("/a100", inSnapshot);
        (Dictionary<string, byte[]> wrong, Dictionary<string, byte[]> right) = (divergedFiles.History(), laggingFiles.History());

        // The diverged member must neither lead nor form a quorum with the lagging member.
        diverged.Start();
        lagging.Start();
        await run.ErrorAsync(Damaged, diverged);
        await run.AssertNotServingAsync(diverged, lagging);
        Assert.False(laggingFiles.NeedsResync, run.Ensemble.ToString());
        MemberFiles.AssertInPlace(wrong);
        MemberFiles.AssertInPlace(right);

        absent.Start();
        await RepairsOnlyAsync(run, diverged, wrong);
        await run.WriteAsync(diverged, "c", 20);
        await run.HaveAllWritesAsync(run.All);
    }

    private static async Task RepairsOnlyAsync(IsolationRun run, MemberProcess diverged, Dictionary<string, byte[]> history)
    {
        await run.ErrorAsync(Damaged, diverged);
        await run.WarningAsync(Repaired, diverged);
        await run.ServeAsync(run.All);
        await run.HaveAllWritesAsync(run.All);
        MemberFiles.AssertQuarantined(history);
        foreach (MemberProcess healthy in run.All.Where(member => member != diverged))
            Assert.False(HasLogged(healthy, Damaged) || Directory.Exists(new MemberFiles(healthy).Quarantine), healthy.ToString());
    }
}
