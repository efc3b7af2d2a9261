using Coordination.Testing;
using static Coordination.Server.Tests.Hosting.Isolation.IsolationRun;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>A member with damaged files has no vote until it has replaced them with the leader's data.</summary>
public sealed class DamagedMemberTests
{
    public enum Damage
    {
        FlippedBitInLog,
        FlippedBitInSnapshots,
        TruncatedLog,
    }

    [Theory]
    [InlineData(Damage.FlippedBitInLog, true)]
    [InlineData(Damage.FlippedBitInSnapshots, false)]
    [InlineData(Damage.TruncatedLog, false)]
    public async Task A_damaged_member_repairs_itself_and_votes_again(Damage damage, bool separateLog)
    {
        await using IsolationRun run = new(new() { SeparateLogDirectory = separateLog });
        (MemberProcess leader, MemberProcess victim, MemberProcess third) = await run.ServeAllAsync();
        Dictionary<string, byte[]> damaged = await WriteAndDamageAsync(run, victim, "a", damage);
        await run.WriteAsync(leader, "b", 20);

        await RepairAsync(run, victim);
        MemberFiles.AssertQuarantined(damaged);

        await leader.KillAsync();
        await run.WriteAsync(await run.ServeAsync(victim, third), "c", 20);
        await run.HaveAllWritesAsync(victim, third);
    }

    [Theory]
    [InlineData(Damage.FlippedBitInLog)]
    [InlineData(Damage.TruncatedLog)]
    public async Task A_damaged_member_does_not_form_a_quorum_with_a_lagging_member(Damage damage)
    {
        await using IsolationRun run = new();
        (MemberProcess leader, MemberProcess victim, MemberProcess lagging) = await run.ServeAllAsync();
        await run.WriteAsync(leader, "early");
        await lagging.KillAsync();
        Dictionary<string, byte[]> damaged = await WriteAndDamageAsync(run, victim, "late", damage);
        await leader.KillAsync();
        MemberFiles files = new(victim);
        int acceptedEpoch = files.AcceptedEpoch;

        lagging.Start();
        for (int start = 0; start < 2; start++)
        {
            await victim.KillAsync();
            victim.Start();
            await run.ErrorAsync(Damaged, victim);
            await run.AssertNotServingAsync(victim, lagging);

            // A log may merely look truncated because its disk is not mounted yet, so the member checks the log again at each start.
            Assert.Equal(damage != Damage.TruncatedLog, files.NeedsResync);
            Assert.True(files.AcceptedEpoch >= acceptedEpoch);
            Assert.DoesNotContain("truncate -s", victim.Process.Output, StringComparison.Ordinal);
            MemberFiles.AssertInPlace(damaged);
        }

        await run.ServeAsync(run.All);
        await run.HaveAllWritesAsync(run.All);
        MemberFiles.AssertQuarantined(damaged);
    }

    [Fact]
    public async Task With_two_damaged_members_of_three_the_ensemble_waits_for_the_operator()
    {
        await using IsolationRun run = new();
        (MemberProcess healthy, MemberProcess first, MemberProcess second) = await run.ServeAllAsync();
        await run.WriteAsync(healthy, "a");
        await run.HaveAllWritesAsync(first, second);
        await StopAsync(first, second);
        await healthy.KillAsync();
        (MemberFiles firstFiles, MemberFiles secondFiles) = (new(first), new(second));
        firstFiles.FlipBitInLog("/a100");
        secondFiles.FlipBitInLog("/a400");
        Dictionary<string, byte[]> damaged = firstFiles.History().Concat(secondFiles.History()).ToDictionary(StringComparer.Ordinal);

        run.Ensemble.StartAll();
        await run.ErrorAsync(Damaged, first);
        await run.ErrorAsync(Damaged, second);
        await run.AssertNotServingAsync(run.All);
        MemberFiles.AssertInPlace(damaged);

        await first.KillAsync();
        firstFiles.AcceptDataLoss();
        await run.WriteAsync(await run.ServeAsync(run.All), "b", 20);
        await run.HaveAllWritesAsync(run.All);
        await run.WarningAsync(Repaired, second);
        MemberFiles.AssertQuarantined(damaged);
        Assert.False(File.Exists(firstFiles.AcceptDataLossFile), "The accept-data-loss file was not deleted after use.");
    }

    [Fact]
    public async Task A_damaged_member_does_not_join_until_the_operator_empties_its_full_quarantine_directory()
    {
        Dictionary<string, string> settings = new(StringComparer.Ordinal) { ["coordination.quarantineLimit"] = "1" };
        await using IsolationRun run = new(new() { Configuration = settings });
        (MemberProcess leader, MemberProcess victim, _) = await run.ServeAllAsync();
        Dictionary<string, byte[]> first = await WriteAndDamageAsync(run, victim, "a", Damage.FlippedBitInLog);
        await RepairAsync(run, victim);
        Dictionary<string, byte[]> second = await WriteAndDamageAsync(run, victim, "b", Damage.FlippedBitInLog);

        victim.Start();
        await run.ErrorAsync(QuarantineFull, victim);
        await run.AssertNotServingAsync(victim);
        await run.WriteAsync(leader, "c", 20);
        MemberFiles.AssertQuarantined(first);
        MemberFiles.AssertInPlace(second);

        await victim.KillAsync();
        Directory.Delete(new MemberFiles(victim).Quarantine, recursive: true);
        await RepairAsync(run, victim);
        MemberFiles.AssertQuarantined(second);
    }

    [Fact]
    public async Task A_damaged_standalone_server_refuses_to_start()
    {
        await using IsolationRun run = new();
        await run.ServeStandaloneAsync(run[1]);
        Dictionary<string, byte[]> damaged = await WriteAndDamageAsync(run, run[1], "a", Damage.FlippedBitInLog);

        run.StartStandalone(run[1]);

        Assert.Equal(4, await run.ExitCodeAsync(run[1]));
        Assert.False(new MemberFiles(run[1]).NeedsResync);
        MemberFiles.AssertInPlace(damaged);
    }

    private static async Task<Dictionary<string, byte[]>> WriteAndDamageAsync(
        IsolationRun run, MemberProcess victim, string prefix, Damage damage)
    {
        await run.WriteAsync(victim, prefix);
        await run.HaveAllWritesAsync(victim);
        await StopAsync(victim);
        MemberFiles files = new(victim);
        if (damage == Damage.FlippedBitInLog)
            files.FlipBitInLog($"/{prefix}1");
        else if (damage == Damage.TruncatedLog)
            files.TruncateLog($"/{prefix}1");
        else
            files.FlipBitInEverySnapshot();
        return files.History();
    }

    private static async Task RepairAsync(IsolationRun run, MemberProcess victim)
    {
        victim.Start();
        await run.ErrorAsync(Damaged, victim);
        await run.WarningAsync(Repaired, victim);
        await run.ServeAsync(run.All);
        await run.HaveAllWritesAsync(victim);
        Assert.False(new MemberFiles(victim).NeedsResync);
    }
}
