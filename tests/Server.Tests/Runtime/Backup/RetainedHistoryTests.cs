using System.IO.Compression;
using Coordination.Protocol;
using Coordination.Server.Consensus.Integrity;
using Coordination.Server.Runtime.Backup;
using Coordination.Server.Storage;

namespace Coordination.Server.Tests.Runtime.Backup;

public sealed class RetainedHistoryTests
{
    [Theory]
    [InlineData(null)]
    [InlineData("/logs")]
    public void State_at_every_zxid_and_time_is_rebuilt_without_writing_to_the_disk(string? logDirectory)
    {
        using TestHistory history = new TestHistory(logDirectory).Write(5).Snapshot().Write(5).Snapshot().Write(5);
        int operations = history.Disk.Operations;
        for (int n = 1; n <= 15; n++)
        {
            Assert.Equal(n, history.CountAt(n));
            Assert.Equal(n, history.CountAfter(n));
            Assert.Equal(TestHistory.Start.AddSeconds(n), history.Load(new RestorePoint(new Zxid(n))).Time);
            if (n > 1)
                Assert.Equal(n - 1, history.CountAfter(n - 0.001));
        }

        Assert.Equal(15, TestHistory.CountOf(history.Load().State));
        Assert.Equal(operations, history.Disk.Operations);
    }

    [Fact]
    public void Restore_point_outside_the_history_is_refused_with_the_available_range()
    {
        using TestHistory history = new();
        for (int i = 0; i < 5; i++)
            history.Write(5).Snapshot();
        history.Write(2).Engine.Purge();

        foreach (Func<int> load in (Func<int>[])[
            () => history.CountAt(14), () => history.CountAt(28),
            () => history.CountAfter(-1), () => history.CountAfter(14.9), () => history.CountAfter(27.1)])
        {
            AssertRefused(load, "from 0xf (2026-03-01T12:00:15.000Z) to 0x1b (2026-03-01T12:00:27.000Z)");
        }

        Assert.Equal(15, history.CountAfter(15));
    }

    [Fact]
    public void Restore_point_in_the_gap_between_two_epochs_can_be_selected_by_time_but_not_by_zxid()
    {
        using TestHistory history = new TestHistory().Write(3).Write(3, newEpoch: true);

        AssertRefused(() => history.CountAt(4), "skips that point");
        Assert.Equal(3, history.CountAfter(3.5));
        Assert.Equal(5, history.CountAt(0x100000002));
    }

    [Fact]
    public void Fuzzy_snapshot_is_used_only_for_restore_points_after_its_last_transaction()
    {
        using TestHistory history = new TestHistory().Write(8).Snapshot().Write(2);
        history.Disk.Rename(history.SnapshotPath(8), history.SnapshotPath(5));

        Assert.Equal(6, history.CountAt(6));
        history.Disk.Delete(history.SnapshotPath(0));
        AssertRefused(() => history.CountAt(6), "no consistent snapshot");
        Assert.Equal(9, history.CountAt(9));
    }

    [Fact]
    public void Restore_reads_a_gzipped_snapshot()
    {
        using TestHistory history = new TestHistory().Write(5).Snapshot().Write(2);
        using MemoryStream compressed = new();
        using (GZipStream gzip = new(compressed, CompressionLevel.Fastest))
            gzip.Write(history.Disk.Get(history.SnapshotPath(5)));
        history.Disk.Put(history.SnapshotPath(5) + ".gz", compressed.ToArray());
        history.Disk.Put("/backup.snapshot", compressed.ToArray());
        history.Disk.Delete(history.SnapshotPath(5));
        history.Disk.Delete(history.SnapshotPath(0));

        Assert.Equal(6, history.CountAt(6));
        Assert.Equal(new Zxid(5), BackupFile.Load(history.Disk, history.SnapshotPath(5) + ".gz").State.LastZxid);
        AssertRefused(() => TestHistory.CountOf(BackupFile.Load(history.Disk, "/backup.snapshot").State), "Add .gz to its name");
    }

    [Fact]
    public void Restore_includes_the_transactions_that_a_member_has_not_recorded_as_committed()
    {
        using TestHistory history = new TestHistory().Write(10);
        new CommitRecordFile(history.Disk, history.Options).Replace(CommitRecord.None with { Committed = new Zxid(7) });

        PastState newest = history.Load();
        Assert.Equal(10, TestHistory.CountOf(newest.State));
        Assert.Empty(newest.Notes);
        Assert.Equal(9, history.CountAfter(9));
        Assert.Equal(7, history.CountAt(7));
    }

    [Fact]
    public void Restoring_the_whole_log_is_refused_if_it_is_damaged_after_the_recorded_commit()
    {
        using TestHistory history = new TestHistory().Write(50);
        new CommitRecordFile(history.Disk, history.Options).Replace(CommitRecord.None with { Committed = new Zxid(3) });
        history.Damage(history.LogPath(1), 2000);

        AssertRefused(() => TestHistory.CountOf(history.Load().State), "Choose a point up to that one");
        Assert.Equal(3, history.CountAt(3));
    }

    [Fact]
    public void Restoring_the_whole_log_ends_before_a_transaction_that_a_crash_left_incomplete()
    {
        using TestHistory history = new TestHistory().Write(10);
        new CommitRecordFile(history.Disk, history.Options).Replace(CommitRecord.None with { Committed = new Zxid(7) });
        byte[] log = history.Disk.Get(history.LogPath(1));
        log.AsSpan(log.AsSpan().LastIndexOfAnyExcept((byte)0) - 20).Clear();
        history.Disk.Put(history.LogPath(1), log);

        Assert.Equal(9, TestHistory.CountOf(history.Load().State));
    }

    [Fact]
    public void Damaged_file_prevents_a_restore_only_to_the_points_in_time_that_need_that_file()
    {
        using TestHistory history = new TestHistory().Write(5).Snapshot().Write(50);
        history.Damage(history.SnapshotPath(5), 100);
        history.Damage(history.LogPath(6), 2000);

        Assert.Equal(7, history.CountAt(7));
        Assert.Equal(7, history.CountAfter(7.5));
        AssertRefused(() => TestHistory.CountOf(history.Load().State), "is damaged at offset");
        history.Damage(history.SnapshotPath(0), 100);
        AssertRefused(() => history.CountAt(7), "No older snapshot");
    }

    [Theory]
    [InlineData(false, "lacks the transactions between 0x5 and 0xb")]
    [InlineData(true, "does not match the digest")]
    public void Restore_is_refused_if_a_required_log_file_is_missing(bool beforeNewEpoch, string message)
    {
        using TestHistory history = new TestHistory().Write(5);
        history.Engine.Roll();
        history.Write(5).Engine.Roll();
        history.Write(5, beforeNewEpoch).Disk.Delete(history.LogPath(6));

        AssertRefused(() => history.CountAfter(12), message);
    }

    [Fact]
    public void Backup_file_is_refused_if_it_is_truncated_at_any_length_or_any_byte_is_changed()
    {
        using TestHistory history = new TestHistory().Write(2).Snapshot();
        byte[] file = history.Disk.Get(history.SnapshotPath(2));
        for (int at = 0; at < file.Length; at++)
        {
            AssertInvalid(file[..at]);
            AssertInvalid([.. file[..at], (byte)(file[at] ^ 1), .. file[(at + 1)..]]);
        }

        AssertInvalid([.. file, 0]);
        history.Disk.Put("/backup", file);
        Assert.Equal(2, TestHistory.CountOf(BackupFile.Load(history.Disk, "/backup").State));

        void AssertInvalid(byte[] content)
        {
            history.Disk.Put("/backup", content);
            Assert.Equal(BackupFailure.InvalidSnapshot, Assert.Throws<BackupException>(() => BackupFile.Load(history.Disk, "/backup")).Failure);
        }
    }

    private static void AssertRefused(Func<int> load, string message) =>
        Assert.Contains(message, Assert.Throws<BackupException>(() => load()).Message, StringComparison.Ordinal);
}
