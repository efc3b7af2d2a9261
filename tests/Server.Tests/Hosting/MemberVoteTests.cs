using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Storage;

namespace Coordination.Server.Tests.Hosting;

/// <summary>Whether a member with readable files has a vote when it starts.</summary>
public sealed class MemberVoteTests
{
    private const string Permission = "/data/accept-data-loss";

    private static readonly Zxid Last = Zxid.Create(3, 10);
    private static readonly EpochGaps Gaps = EpochGaps.None.With(Zxid.Zero, 3, time: 1000);

    private static StorageOptions Options =>
        new() { DataDirectory = "/data", PreAllocSizeKiB = 0, RepairsDamage = true, Random = new Random(1) };

    [Fact]
    public void A_rejected_history_gets_no_vote_wherever_the_power_fails()
    {
        bool isDone = false;
        for (int step = 1; !isDone; step++)
        {
            SimulatedDisk disk = Member(HistoryTraits.RefusedLeader);
            disk.Put(Permission, []);
            disk.CrashAt = disk.Operations + step;
            Exception? crash = Record.Exception(() => RejectedHistory.RunIfPermitted(disk, Options));
            isDone = crash is null;
            Assert.True(crash is null or SimulatedCrashException, crash?.ToString());

            for (int seed = 0; seed < 3; seed++)
            {
                ZabStart start = Start(disk.AfterCrash(new Random(seed), seed / 2.0));
                Assert.Equal((false, true, true, Zxid.Zero), (start.IsTrusted, start.IsSuspect, start.MayDiscard, start.Record?.Committed));
            }
        }
    }

    /// <summary>Release 0.1.1 does not record a refusal, so only the gaps keep such a history from being mixed with another.</summary>
    [Fact]
    public void Without_a_recorded_refusal_the_history_keeps_its_vote_and_still_shows_a_fork()
    {
        SimulatedDisk disk = Member(HistoryTraits.None);
        disk.Put(Permission, []);
        ZabStart start = Start(disk);
        Assert.Equal((true, Last), (start.IsTrusted, start.Last));
        Assert.NotNull(start.Record!.Value.Gaps.FindFork(EpochGaps.None.With(Zxid.Zero, 3, time: 2000)));
        Assert.Null(start.Record.Value.Gaps.FindFork(Gaps));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_tree_that_contradicts_its_digest_votes_only_if_the_running_member_saw_that_or_the_loss_is_accepted(bool wasSeen)
    {
        SimulatedDisk disk = Member(wasSeen ? HistoryTraits.DisputedDigest : HistoryTraits.None, hasWrongDigest: true);
        Assert.Equal(wasSeen, Start(disk).IsTrusted);

        disk.Put(Permission, []);
        for (int restarts = 0; restarts < 2; restarts++)
        {
            ZabStart start = Start(disk);
            Assert.Equal((true, Last, HistoryTraits.DisputedDigest), (start.IsTrusted, start.Last, start.Record?.Traits));
        }
    }

    private static ZabStart Start(SimulatedDisk disk)
    {
        using var store = MemberStore.Open(disk, Options);
        return store.StartOf(store.Recover(1 << 20), QuorumConfiguration.Parse("server.1=127.0.0.1:1:2"), proposed: null);
    }

    /// <summary>Has ten committed transactions of epoch 3, and a snapshot of the last one.</summary>
    private static SimulatedDisk Member(HistoryTraits traits, bool hasWrongDigest = false)
    {
        SimulatedDisk disk = new();
        using var store = MemberStore.Open(disk, Options);
        _ = store.Recover(1 << 20);
        store.SaveEpochs(3, 3);
        store.AppendAndFlush(Entries.Batch(Zxid.Create(3, 1).Value, 10, Entries.Error));
        store.Commits.Write(CommitRecord.None with { Committed = Last, Gaps = Gaps, Traits = traits }, sync: true);
        store.Roll();
        using SnapshotFileWriter file = store.Engine.BeginSnapshot(Last);
        file.Append(Entries.EmptyTree());
        file.Complete(Last, (long)new RecoveredState().Tree.Digest + (hasWrongDigest ? 1 : 0));
        return disk;
    }
}
