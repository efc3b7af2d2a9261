using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Storage;

namespace Coordination.Server.Tests.Runtime.Persistence;

public sealed class MemberRepairTests
{
    private static readonly string Log = Path.Combine("/data", "version-2", "log.300000001");
    private const string Quarantined = "/data/quarantine/1/version-2/log.300000001";

    private static StorageOptions Options => new() { DataDirectory = "/data", PreAllocSizeKiB = 0, RepairsDamage = true, Random = new Random(1) };

    [Fact]
    public void Member_with_a_damaged_log_keeps_its_files_and_cannot_vote_even_after_the_log_is_truncated_manually()
    {
        SimulatedDisk disk = Damaged();
        byte[] damaged = disk.Get(Log);
        using (var store = MemberStore.Open(disk, Options))
        {
            ZabStart start = Start(store);
            Assert.Equal((false, true, 3, Zxid.Zero), (start.IsTrusted, start.IsSuspect, start.AcceptedEpoch, start.Last));
            Assert.Contains(Log, store.Engine.Unusable, StringComparison.Ordinal);
            Assert.DoesNotContain("truncate", store.Engine.Unusable, StringComparison.Ordinal);
            Assert.Empty(store.Engine.Purge());
        }

        Assert.Equal(damaged, disk.Get(Log));
        disk.Put(Log, damaged[..100]);
        using var again = MemberStore.Open(disk, Options);
        Assert.False(Start(again).IsTrusted);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Log_that_ends_before_the_last_recorded_commit_counts_as_damaged_unless_fsync_is_off(bool forceSync)
    {
        SimulatedDisk disk = Healthy();
        disk.Delete(Log);
        using var store = MemberStore.Open(disk, Options with { ForceSync = forceSync });
        Assert.Equal(!forceSync, Start(store).IsTrusted);
    }

    [Fact]
    public void Member_votes_again_when_its_missing_log_is_restored()
    {
        SimulatedDisk disk = Healthy();
        byte[] log = disk.Get(Log);
        disk.Delete(Log);
        using (var store = MemberStore.Open(disk, Options))
            Assert.False(Start(store).IsTrusted);

        disk.Put(Log, log);
        using var again = MemberStore.Open(disk, Options);
        Assert.Equal((true, Zxid.Create(3, 40)), (Start(again).IsTrusted, again.Engine.Last));
    }

    [Fact]
    public void Crash_during_a_repair_keeps_the_damaged_files_and_the_member_votes_only_once_fully_repaired()
    {
        byte[] damaged = Damaged().Get(Log);
        bool isDone = false;
        for (int step = 1; !isDone; step++)
        {
            SimulatedDisk disk = Damaged();
            using (var store = MemberStore.Open(disk, Options))
            {
                _ = Start(store);
                disk.CrashAt = disk.Operations + step;
                Exception? crash = Record.Exception(() => store.Install(LeadersState()));
                isDone = crash is null;
                Assert.True(crash is null or SimulatedCrashException, crash?.ToString());
            }

            for (int seed = 0; seed < 4; seed++)
            {
                SimulatedDisk after = disk.AfterCrash(new Random(seed), seed / 3.0);
                using var again = MemberStore.Open(after, Options);
                ZabStart start = Start(again);
                Assert.True(start.IsTrusted || !isDone);
                Assert.Equal(start.IsTrusted ? Zxid.Create(3, 50) : Zxid.Zero, start.Last);
                Assert.Equal(damaged, after.Get(start.IsTrusted ? Quarantined : Log));
                Assert.Equal(start.IsTrusted ? 2 : 3, start.QuarantineSlots);
            }
        }
    }

    [Fact]
    public void The_accept_data_loss_file_makes_a_member_keep_the_intact_part_of_a_damaged_log_and_is_then_deleted()
    {
        SimulatedDisk disk = Damaged();
        byte[] damaged = disk.Get(Log);
        using (var store = MemberStore.Open(disk, Options))
            Assert.False(Start(store).IsTrusted);
        disk.Put("/data/accept-data-loss", []);

        using var again = MemberStore.Open(disk, Options);
        ZabStart start = Start(again);
        Assert.Equal((true, Zxid.Zero), (start.IsTrusted, start.Record?.Committed));
        Assert.InRange(start.Last.Value, Zxid.Create(3, 15).Value, Zxid.Create(3, 25).Value);
        Assert.Equal(damaged, disk.Get(Quarantined));
        Assert.False(disk.Exists("/data/accept-data-loss"));
    }

    [Fact]
    public void The_commitRecord_file_remembers_where_recent_epochs_ended_and_is_treated_as_empty_if_corrupt()
    {
        SimulatedDisk disk = Healthy();
        CommitRecordFile file = new(disk, Options);
        EpochGaps gaps = Enumerable.Range(2, 99).Aggregate(EpochGaps.None, static (known, epoch) => known.With(Zxid.Create(epoch - 1, 5), epoch));
        CommitRecord record = new(Zxid.Create(100, 3), new Guid("0123456789abcdef0123456789abcdef"), Zxid.Create(1, 1), gaps);
        file.Write(record);
        CommitRecord read = file.TryRead()!.Value;
        Assert.Equal(record, read with { Gaps = gaps });
        Assert.Equal(Zxid.Create(99, 5), read.Gaps.FindSkip(Zxid.Create(99, 6)));
        Assert.Null(read.Gaps.FindSkip(Zxid.Create(99, 5)));

        byte[] bytes = disk.Get("/data/version-2/commitRecord");
        bytes[9] ^= 1;
        disk.Put("/data/version-2/commitRecord", bytes);
        using var store = MemberStore.Open(disk, Options);
        Assert.Equal((true, Zxid.Zero), (Start(store).IsTrusted, file.TryRead()?.Committed));
    }

    [Fact]
    public void All_transactions_of_a_former_standalone_server_count_as_committed()
    {
        SimulatedDisk disk = Healthy();
        new CommitRecordFile(disk, Options).MarkStandalone();
        using var store = MemberStore.Open(disk, Options);
        Assert.Equal(Zxid.Create(3, 40), Start(store).Record?.Committed);
    }

    private static ZabStart Start(MemberStore store) =>
        store.StartOf(store.Recover(1 << 20), QuorumConfiguration.Parse("server.1=127.0.0.1:1:2"), proposed: null);

    private static RecoveredState LeadersState()
    {
        RecoveredState state = new();
        state.Replay(Entries.Session(Zxid.Create(3, 50).Value));
        return state;
    }

    /// <summary>Creates a disk with 40 transactions of epoch 3, of which 30 are recorded as committed.</summary>
    private static SimulatedDisk Healthy()
    {
        SimulatedDisk disk = new();
        using var store = MemberStore.Open(disk, Options);
        _ = store.Recover(1 << 20);
        store.SaveEpochs(3, 3);
        store.AppendAndFlush(Entries.Batch(Zxid.Create(3, 1).Value, 40));
        store.Commits.Write(CommitRecord.None with { Committed = Zxid.Create(3, 30) }, sync: true);
        store.Roll();
        return disk;
    }

    private static SimulatedDisk Damaged()
    {
        SimulatedDisk disk = Healthy();
        byte[] bytes = disk.Get(Log);
        bytes[bytes.Length / 2] ^= 4;
        disk.Put(Log, bytes);
        return disk;
    }
}
