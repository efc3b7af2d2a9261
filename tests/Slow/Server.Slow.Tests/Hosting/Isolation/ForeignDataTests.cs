using Coordination.Testing;
using static Coordination.Server.Tests.Hosting.Isolation.IsolationRun;

namespace Coordination.Server.Tests.Hosting.Isolation;

/// <summary>A member that starts on the volume of another ensemble is refused, and the majority keeps its data.</summary>
public sealed class ForeignDataTests
{
    private static int Rounds => TestScale.Of("COORDINATION_FOREIGN_ROUNDS", quick: 1, middle: 1, full: 50);

    [Theory]
    [InlineData(MemberKind.Current)]
    [InlineData(MemberKind.Apache)]
    public async Task A_member_with_another_ensembles_data_cannot_join_even_if_its_epoch_is_higher(MemberKind writer)
    {
        await using IsolationRun earlier = new(new() { Kinds = [writer, writer, writer] });
        new MemberFiles(earlier[2]).SetEpoch(20);
        new MemberFiles(earlier[3]).SetEpoch(20);
        await earlier.WriteAsync(await earlier.ServeAsync(earlier[2], earlier[3]), "earlier", 50);
        await earlier.HaveAllWritesAsync(earlier[3]);
        await StopAsync(earlier[3], earlier[2]);

        for (int round = 0; round < Rounds; round++)
            await RefuseAsync(Path.Combine(earlier[3].DataDirectory, "version-2"), outsiderId: 3 - (round % 3));
        TestReport.Line($"leftover volume ({writer}): refused in {Rounds} of {Rounds} rounds");
    }

    private static async Task RefuseAsync(string volume, int outsiderId)
    {
        await using IsolationRun run = new();
        MemberProcess outsider = run[outsiderId];
        MemberProcess[] healthy = [.. run.All.Where(member => member != outsider)];
        await run.WriteAsync(await run.ServeAsync(healthy), "first");
        string target = Directory.CreateDirectory(Path.Combine(outsider.DataDirectory, "version-2")).FullName;
        foreach (string file in Directory.GetFiles(volume))
            File.Copy(file, Path.Combine(target, Path.GetFileName(file)));
        Dictionary<string, byte[]> foreign = new MemberFiles(outsider).History();

        outsider.Start();
        await run.ErrorAsync(OtherEnsemble, outsider);
        await run.ErrorAsync(OtherEnsemble, healthy);
        MemberProcess leader = await run.ServeAsync(healthy);
        await run.WriteAsync(leader, "second", 20);
        string identity = await run.IdentityAsync(healthy);
        Assert.True(new MemberFiles(leader).AcceptedEpoch < 20, $"The leader has yielded to the foreign epoch.\n{run.Ensemble}");

        // The member with the other ensemble's data and the remaining healthy member are a majority, but must not elect a leader.
        MemberProcess remaining = healthy.Single(member => member != leader);
        await leader.KillAsync();
        await run.WaitAsync(async () => await remaining.ModeAsync(Cancellation) is null, "a member serves without a quorum");
        await run.AssertNotServingAsync(outsider, remaining);
        await run.WriteAsync(await run.ServeAsync(healthy), "third", 20);

        // Restart the healthy members, so that they must rely on their persisted state alone.
        await Task.WhenAll(healthy.Select(static member => member.KillAsync()));
        await run.ServeAsync(healthy);
        await run.HaveAllWritesAsync(healthy);
        Assert.Equal(identity, await run.IdentityAsync(healthy));

        // An emptied member must wait for the member that has this ensemble's data, also after the outsider has restarted.
        await Task.WhenAll(run.All.Select(static member => member.KillAsync()));
        new MemberFiles(remaining).Erase();
        outsider.Start();
        remaining.Start();
        await run.WarningAsync(HistoryElsewhere, remaining);
        await run.ErrorAsync(ExcludedAsForeign, outsider);
        await run.AssertNotServingAsync(outsider, remaining);
        await run.ServeAsync(healthy);
        await run.HaveAllWritesAsync(healthy);
        Assert.Null(await outsider.ModeAsync(Cancellation));
        MemberFiles.AssertInPlace(foreign);
    }
}
