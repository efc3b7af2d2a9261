using Coordination.Protocol;
using Coordination.Server.Consensus;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Server.Tests.Consensus.Cluster;
using Coordination.Server.Tests.Storage;
using Coordination.Server.Tree;

namespace Coordination.Server.Tests.Runtime.Persistence;

public sealed class MemberVoteTests
{
    private const string Permission = "/data/accept-data-loss";

    private static readonly Zxid Last = Zxid.Create(3, 10);
    private static readonly EpochGaps Gaps = EpochGaps.None.With(Zxid.Zero, 3, time: 1000);
    private static readonly EpochGaps OtherGaps = EpochGaps.None.With(Zxid.Zero, 3, time: 2000);

    private static StorageOptions Options =>
        new() { DataDirectory = "/data", PreAllocSizeKiB = 0, RepairsDamage = true, Random = new Random(1) };

    [Fact]
    public void Member_whose_history_the_operator_rejected_cannot_vote_after_a_power_loss_at_any_step()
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

    /// <summary>
    /// Release 0.1.1 does not record that a member refused to follow a leader. A history that diverged from the leader's can then be
    /// detected only from the epoch boundaries (<c>Gaps</c>) in the member's commitRecord file.
    /// </summary>
    [Fact]
    public void Accepting_data_loss_keeps_a_members_history_if_it_has_no_record_of_refusing_to_follow_a_leader()
    {
        SimulatedDisk disk = Member(HistoryTraits.None);
        disk.Put(Permission, []);
        ZabStart start = Start(disk);
        Assert.Equal((true, Last), (start.IsTrusted, start.Last));
        Assert.NotNull(start.Record!.Value.Gaps.FindFork(OtherGaps));
        Assert.Null(start.Record.Value.Gaps.FindFork(Gaps));
    }

    [Fact]
    public void Operator_can_undo_the_rejection_of_a_members_history_by_deleting_the_needsResync_file()
    {
        SimulatedDisk disk = Member(HistoryTraits.RefusedLeader | HistoryTraits.KeptOut);
        disk.Put(Permission, []);
        ZabStart rejected = Start(disk);
        CoreScript script = new(sid: 1, voters: 3, starts: start => rejected with { Configuration = start.Configuration });
        script.Core.Guard.Set(HistoryTraits.Copy, isSet: true);
        new CommitRecordFile(disk, Options).Write(script.Core.Guard.Record);

        new ResyncFile(disk, Options).Remove();
        ZabStart undone = Start(disk);
        CommitRecord record = undone.Record!.Value;
        Assert.Equal((true, false, Last), (undone.IsTrusted, undone.MayDiscard, record.Committed));
        Assert.Equal(HistoryTraits.RefusedLeader | HistoryTraits.KeptOut, record.Traits);
        Assert.NotNull(record.Gaps.FindFork(OtherGaps));
    }

    [Fact]
    public void Installing_the_leaders_snapshot_replaces_a_rejected_history_and_its_commit_record_atomically()
    {
        bool isDone = false;
        for (int step = 1; !isDone; step++)
        {
            SimulatedDisk disk = Member(HistoryTraits.RefusedLeader);
            disk.Put(Permission, []);
            Exception? crash = Record.Exception(() =>
            {
                using var store = MemberStore.Open(disk, Options);
                _ = store.Recover(1 << 20);
                disk.CrashAt = disk.Operations + step;
                _ = store.Install(new RecoveredState(new DataTree(), [], Zxid.Create(3, 5)));
            });
            isDone = crash is null;
            Assert.True(crash is null or SimulatedCrashException, crash?.ToString());

            ZabStart start = Start(disk.AfterCrash(new Random(step), 0.5));
            (Zxid, HistoryTraits) expected = start.IsTrusted ? (Zxid.Zero, HistoryTraits.Copy) : (Last, HistoryTraits.RefusedLeader);
            CommitRecord record = (start.Rejected ?? start.Record)!.Value;
            Assert.Equal(expected, (record.Committed, record.Traits));
            Assert.True(start.IsTrusted || !isDone);
        }
    }

    /// <summary>Step 4 of "Keep one member's history" in docs/server/repair.md.</summary>
    [Fact]
    public void Rejected_history_is_trusted_again_if_the_operator_deletes_the_commit_record()
    {
        SimulatedDisk disk = Member(HistoryTraits.RefusedLeader);
        disk.Put(Permission, []);
        Assert.False(Start(disk).IsTrusted);

        disk.Delete(Path.Combine(Options.SnapshotFiles, CommitRecordFile.Name));
        disk.Put(Permission, []);
        ZabStart start = Start(disk);
        Assert.Equal((true, Last), (start.IsTrusted, start.Last));
    }

    [Fact]
    public void Accepting_data_loss_lets_a_damaged_member_vote_even_if_it_was_excluded_for_having_another_ensembles_data()
    {
        SimulatedDisk disk = Member(HistoryTraits.KeptOut);
        new ResyncFile(disk, Options).Write("damaged");
        disk.Put(Permission, []);
        ZabStart start = Start(disk);
        Assert.Equal((true, Last), (start.IsTrusted, start.Last));
    }

    /// <summary>
    /// Apache ZooKeeper and release 0.1.1 never record that a digest matched the tree, so a mismatch in data that they wrote does not stop
    /// the member from voting.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Member_whose_tree_no_longer_matches_a_verified_digest_votes_only_after_data_loss_is_accepted(bool hadMatched)
    {
        SimulatedDisk disk = Member(HistoryTraits.None, hasWrongDigest: true, hadMatched ? Last : Zxid.Zero);
        Assert.Equal(!hadMatched, Start(disk).IsTrusted);

        disk.Put(Permission, []);
        for (int restarts = 0; restarts < 2; restarts++)
        {
            ZabStart start = Start(disk);
            Assert.Equal((true, Last), (start.IsTrusted, start.Last));
        }
    }

    /// <summary>Transactions 11 and 12 have wrong digests. Only 11 is known to be committed.</summary>
    [Theory]
    [InlineData(0u, true)]
    [InlineData(10u, true)]
    [InlineData(11u, false)]
    public void Digest_mismatch_during_log_replay_stops_a_member_from_voting_only_if_that_digest_matched_before(uint matched, bool votes)
    {
        SimulatedDisk disk = Member(HistoryTraits.None);
        using (var store = MemberStore.Open(disk, Options))
        {
            _ = store.Recover(1 << 20);
            byte[] versionAndDigest = [0, 0, 0, 2, 1, 2, 3, 4, 5, 6, 7, 8];
            store.AppendAndFlush(Entries.Batch(Last.Next.Value, 2, zxid => [.. Entries.Error(zxid), .. versionAndDigest]));
            Zxid matchedAt = matched == 0 ? Zxid.Zero : Zxid.Create(3, matched);
            store.Commits.Write(CommitRecord.None with { Committed = Last.Next, MatchedAt = matchedAt });
        }

        Assert.Equal(votes, Start(disk).IsTrusted);
    }

    private static ZabStart Start(SimulatedDisk disk)
    {
        using var store = MemberStore.Open(disk, Options);
        return store.StartOf(store.Recover(1 << 20), QuorumConfiguration.Parse("server.1=127.0.0.1:1:2"), proposed: null);
    }

    /// <summary>Creates a disk with ten committed transactions of epoch 3, and a snapshot after the last one.</summary>
    private static SimulatedDisk Member(HistoryTraits traits, bool hasWrongDigest = false, Zxid matchedAt = default)
    {
        SimulatedDisk disk = new();
        using var store = MemberStore.Open(disk, Options);
        _ = store.Recover(1 << 20);
        store.SaveEpochs(3, 3);
        store.AppendAndFlush(Entries.Batch(Zxid.Create(3, 1).Value, 10, Entries.Error));
        store.Commits.Write(CommitRecord.None with { Committed = Last, Gaps = Gaps, Traits = traits, MatchedAt = matchedAt }, sync: true);
        store.Roll();
        using SnapshotFileWriter file = store.Engine.BeginSnapshot(Last);
        file.Append(Entries.EmptyTree());
        file.Complete(Last, (long)new RecoveredState().Tree.Digest + (hasWrongDigest ? 1 : 0));
        return disk;
    }
}
