using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Sessions;
using Coordination.Server.Storage;
using Coordination.Server.Tree;
using Coordination.Testing;

namespace Coordination.Server.Tests.Runtime.Backup;

/// <summary>
/// Cuts the power at each disk operation of a restore. The server must then start with either all old data or all new data.
/// </summary>
public sealed class RestoreCrashTests
{
    private const int OldCount = 12;
    private const int RestoredCount = 7;

    private static readonly double[] SurvivalRates = [0, 1, 0.5, 0.5, 0.2, 0.8];
    private static readonly long Now = TestHistory.Start.AddHours(1).ToUnixTimeMilliseconds();

    [Theory]
    [InlineData(null)]
    [InlineData("/logs")]
    public void Crash_while_restoring_an_ensemble_member_leaves_either_all_old_data_or_all_new_data(string? logDirectory) => CrashEverywhere(logDirectory, static (disk, options, tree) =>
    {
        RecoveredState state = RestoredState.Create(tree, RestoreEpoch.Choose(RestoreTarget.HighestEpoch(disk, options), Now), 5000, Now);
        using RestoreTarget target = new(disk, options);
        target.Prepare(state);
        target.Commit(state);
    });

    [Fact]
    public void Crash_while_restoring_a_running_standalone_server_leaves_either_all_old_data_or_all_new_data() => CrashEverywhere(null, static (disk, options, tree) =>
    {
        using StorageEngine engine = StorageEngine.Open(disk, options);
        new RestoreInstaller(engine, disk, options).Install(new LoadedTree(tree, []), new Zxid(RestoredCount), 5000, Now);
    });

    [Fact]
    public void Restore_chooses_an_epoch_above_all_earlier_ones_even_after_many_rapid_elections()
    {
        long now = Now + 300;
        int epoch = RestoreEpoch.Choose(0, now);
        for (int election = 0; election < 100; election++, epoch++)
        {
            now += (long)RestoreEpoch.WaitBefore(epoch, now).TotalMilliseconds;
            Assert.True(RestoreEpoch.Choose(0, now) > epoch);
        }

        Assert.Equal(TimeSpan.Zero, RestoreEpoch.WaitBefore(5, now));
        Assert.Equal(TimeSpan.Zero, RestoreEpoch.WaitBefore(epoch + 1000, now));
    }

    private static void CrashEverywhere(string? logDirectory, Action<SimulatedDisk, StorageOptions, DataTree> restore)
    {
        using TestHistory history = new TestHistory(logDirectory).Write(5).Snapshot().Write(4).Write(3, newEpoch: true);
        history.Engine.Close();
        StorageOptions options = history.Options with { RepairsDamage = true };
        MemberStore.Open(history.Disk, options).Close();
        DataTree Tree() => history.Load(new RestorePoint(new Zxid(RestoredCount))).State.Tree;

        SimulatedDisk whole = history.Disk.Copy();
        restore(whole, options, Tree());
        (SimulatedDisk finished, SimulatedDisk untouched) = (whole.AfterCrash(new Random(0), 0), history.Disk.Copy());
        Assert.Equal(RestoredCount, Start(finished, options));
        Assert.Equal(OldCount, Start(untouched, options));

        HashSet<int> outcomes = [];
        for (int crashAt = 1; crashAt <= whole.Operations; crashAt++)
        {
            SimulatedDisk disk = history.Disk.Copy();
            disk.CrashAt = crashAt;
            Assert.Throws<SimulatedCrashException>(() => restore(disk, options, Tree()));
            for (int round = 0; round < TestScale.Of(6, 30, 200); round++)
            {
                SimulatedDisk after = disk.AfterCrash(new Random((crashAt * 1000) + round), SurvivalRates[round % SurvivalRates.Length]);
                SimulatedDisk started = after.Copy();
                int count = Start(started, options);
                outcomes.Add(count);
                Assert.Equal(Describe(count == OldCount ? untouched : finished, options), Describe(started, options));
                restore(after, options, Tree());
                Assert.Equal(RestoredCount, Start(after, options));
            }
        }

        Assert.Equal([RestoredCount, OldCount], outcomes.Order());
    }

    /// <summary>The accepted epoch, the recorded identity, and the names of the files in use and of those that a restore has kept.</summary>
    private static string[] Describe(SimulatedDisk disk, StorageOptions options) =>
    [
        $"{RestoreTarget.HighestEpoch(disk, options)} {new CommitRecordFile(disk, options).TryRead()?.ChosenAt}",
        .. (from root in (string[])[options.DataDirectory, options.DataLogDirectory ?? options.DataDirectory]
            from folder in (string[])["", RestoreFiles.OldDataFolder(RestoreEpoch.Choose(0, Now))]
            let directory = Path.Combine(root, folder, DataFileName.FormatDirectory)
            where disk.Exists(directory)
            from entry in disk.List(directory)
            select Path.Combine(directory, entry.Name)).Order(StringComparer.Ordinal),
    ];

    private static int Start(SimulatedDisk disk, StorageOptions options)
    {
        using MemberStore store = MemberStore.Open(disk, options);
        RecoveredState state = store.Recover(1 << 16).State;
        Assert.True(store.IsTrusted, store.Engine.Unusable);

        int count = TestHistory.CountOf(state);
        Assert.Equal(count == RestoredCount, RestoreHold.Find(state.Sessions) is not null);
        Assert.Equal(count == RestoredCount, store.CurrentEpoch >= RestoreEpoch.Choose(0, Now));
        return count;
    }
}
